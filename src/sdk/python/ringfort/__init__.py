"""A client of a Ringfort cluster.

    with ringfort.connect("127.0.0.1:7101") as store:
        version = store.put(("user:17", "name"), "Ada")
        found = store.get(("user:17", "name"))

Every call ends at its timeout at the latest, whatever the cluster does. An error is a subclass of ringfort.Error,
whose `effect` says whether a write has happened. Writes happen once, however often the library had to send them.
Ctrl-C, or a signal handler that raises, ends the wait for any call but `connect`; a write may then still happen.
"""

from __future__ import annotations

import ctypes
import dataclasses
import enum
import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Optional, Union

from ringfort import _c

__all__ = ["Batch", "BatchResult", "Client", "ConditionFailed", "DeadlineExceeded", "Effect", "Entry", "Error", "Found",
           "InvalidArgument", "Key", "Overloaded", "PermissionDenied", "Text", "TooLarge", "Unauthenticated", "Unavailable",
           "connect", "library_version"]

Text = Union[str, bytes]
"""What is stored: bytes, or text, which is stored as UTF-8."""

Key = Union[Text, "tuple[Text, Text]"]
"""A shard key, or a shard key and a sort key. The shard key alone decides where an entry lives."""


class Effect(enum.Enum):
    """Whether a write that ended with an error has happened."""
    NOT_APPLIED = 0
    APPLIED = 1
    UNKNOWN = 2


class Error(Exception):
    """A call that failed. Its text says why, and what to do."""

    def __init__(self, code: str, message: str, effect: Effect = Effect.NOT_APPLIED, retry_after: float = 0.0):
        super().__init__(f"{code}: {message}")
        self.code = code
        """Such as "Unavailable"; those that callers tell apart are also classes."""
        self.effect = effect
        self.retry_after = retry_after
        """In seconds: how long to wait before another try; 0: no hint."""

    def __reduce__(self):
        """So that it can leave a worker process."""
        return type(self), (self.code, self.args[0][len(self.code) + 2:], self.effect, self.retry_after)


class ConditionFailed(Error):
    """Nothing was changed, for a condition did not hold: read again and decide anew."""


class InvalidArgument(Error, ValueError):
    """The call makes no sense as it is."""


class TooLarge(Error, ValueError):
    """A key, a value or a batch is over its limit. Nothing was sent."""


class Overloaded(Error):
    """Too much is under way: try again after `retry_after`, and send less at once."""


class Unavailable(Error, ConnectionError):
    """No node could answer."""


class DeadlineExceeded(Error, TimeoutError):
    """The call's timeout has passed. `effect` says whether a write may have happened."""


class Unauthenticated(Error):
    """The client has not proved who it is, or does not believe the node: look at `tls` and `token`."""


class PermissionDenied(Error, PermissionError):
    """The client's role or prefix does not allow the call. Nothing was changed."""


_ERRORS = {kind.__name__: kind for kind in (ConditionFailed, InvalidArgument, TooLarge, Overloaded, Unavailable,
                                            DeadlineExceeded, Unauthenticated, PermissionDenied)}


@dataclasses.dataclass(frozen=True)
class Found:
    """What `get` found. The version grows with each write of the entry."""
    value: bytes
    version: int
    ttl: Optional[float] = None
    """What is left of its time to live, in seconds; None: it lives for ever."""


@dataclasses.dataclass(frozen=True)
class Entry:
    """An entry that a scan found."""
    shard_key: bytes
    sort_key: bytes
    value: bytes
    version: int
    ttl: Optional[float] = None


@dataclasses.dataclass(frozen=True)
class BatchResult:
    version: int
    """Of every entry that the batch put or incremented."""
    counters: "tuple[int, ...]"
    """What its increments led to, in their order."""
    previous: "tuple[Optional[Found], ...]" = ()
    """With `return_previous`: what each change found. Empty: the batch had to be sent again, and nobody knows it any
    more."""


def library_version() -> str:
    """The release of the client library."""
    return _c.library.ringfort_library_version().decode()


def connect(seeds: Union[str, Sequence[str]], *, timeout: float = 5.0, tls: Optional[str] = None,
            token: Optional[str] = None) -> Client:
    """Finds a cluster through some of its nodes, each HOST:PORT. `timeout`, in seconds, holds for this and for every
    call that does not bring its own. `tls`: of a cluster with TLS, the directory with ca.crt, tls.crt and tls.key, as
    `ringfortctl certs client` makes it. `token`: says who asks in place of a certificate."""
    names = seeds if isinstance(seeds, str) else ",".join(seeds)
    handle = ctypes.c_void_p()
    client = Client(handle)  # First: it closes what was connected, also where a signal's handler raises.
    _end(_c.library.ringfort_connect(names.encode(), _options(timeout=timeout, tls=tls, token=token),
                                     ctypes.byref(handle)), lambda answer: None)
    return client


class Batch:
    """Changes of one shard key's entries that happen together or not at all. All conditions are judged by how things
    were before the batch; then the changes happen in their order. At most 4,096 changes, 64 increments among them."""

    def __init__(self, shard_key: Text):
        self._handle = _c.library.ringfort_batch_new(_bytes(shard_key))

    def __del__(self):
        _c.library.ringfort_batch_free(self.__dict__.get("_handle"))

    def __reduce__(self):
        raise TypeError("a Batch cannot be copied or pickled (make another)")

    def put(self, sort_key: Text, value: Text, *, if_version: Optional[int] = None, if_absent: bool = False,
            if_present: bool = False, ttl: Optional[float] = None, keep_ttl: bool = False) -> Batch:
        _c.library.ringfort_batch_put(self._handle, _bytes(sort_key), _bytes(value),
                                      _options(if_version=if_version, if_absent=if_absent, if_present=if_present,
                                               ttl=ttl, keep_ttl=keep_ttl))
        return self

    def delete(self, sort_key: Text, *, if_version: Optional[int] = None, if_present: bool = False) -> Batch:
        _c.library.ringfort_batch_delete(self._handle, _bytes(sort_key),
                                         _options(if_version=if_version, if_present=if_present))
        return self

    def increment(self, sort_key: Text, by: int = 1, *, initial: int = 0, floor: Optional[int] = None,
                  ceiling: Optional[int] = None, ttl: Optional[float] = None, renew_ttl: bool = False) -> Batch:
        _c.library.ringfort_batch_increment(self._handle, _bytes(sort_key), _signed(by),
                                            _options(initial=initial, floor=floor, ceiling=ceiling, ttl=ttl,
                                                     renew_ttl=renew_ttl))
        return self

    def touch(self, sort_key: Text, ttl: Optional[float]) -> Batch:
        """As `Client.touch`. Without the entry nothing of the batch happens."""
        _c.library.ringfort_batch_touch(self._handle, _bytes(sort_key), _options(ttl=ttl))
        return self

    def delete_range(self, *, begin: Text = b"", end: Optional[Text] = None, prefix: Text = b"") -> Batch:
        """As `Client.delete_range`."""
        _c.library.ringfort_batch_delete_range(self._handle, ctypes.byref(_range(begin, end, prefix)))
        return self

    def check(self, sort_key: Text, *, if_version: Optional[int] = None, if_absent: bool = False,
              if_present: bool = False) -> Batch:
        """Changes nothing there, but the batch happens only if the condition holds."""
        _c.library.ringfort_batch_check(self._handle, _bytes(sort_key),
                                        _options(if_version=if_version, if_absent=if_absent, if_present=if_present))
        return self


class _Handle:
    """The library's client. It is closed when the last thread that begins a call with it has let go."""

    def __init__(self, pointer):
        self._as_parameter_ = pointer

    def __del__(self, close=_c.library.ringfort_close):
        close(self._as_parameter_)


class Client:
    """A connection to a cluster, made by `connect`. All methods may be called from many threads at once.

    `timeout` is in seconds, `if_version` a version that an earlier call returned. `ttl` is how long an entry lives, in
    seconds, from 0.001 to 100 years; None: for ever."""

    def __init__(self, handle):
        self._handle = _Handle(handle)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_):
        self.close()

    def __reduce__(self):
        raise TypeError("a Client cannot be copied or pickled (connect again)")

    def close(self) -> None:
        """Ends what is under way, also in other threads. Again: nothing."""
        self._handle = None

    def set_token(self, token: str) -> None:
        """Replaces the token that `connect` was given. Call it half a minute before the old one ends."""
        _c.library.ringfort_set_token(self._handle, token.encode())

    def get(self, key: Key, *, any_replica: bool = False, max_age: Optional[float] = None,
            timeout: Optional[float] = None) -> Optional[Found]:
        """The entry, or None. `any_replica`: it may be old, and comes also while the shard has no primary. `max_age`:
        any replica may answer whose data hold all that was acknowledged until so many seconds before."""
        options = _options(timeout=timeout, any_replica=any_replica, max_age=max_age)
        return self._call("get", _key(key), options, end=_found, absent=None)

    def put(self, key: Key, value: Text, *, if_version: Optional[int] = None, if_absent: bool = False,
            ttl: Optional[float] = None, keep_ttl: bool = False, timeout: Optional[float] = None) -> int:
        """Returns the entry's new version. Raises ConditionFailed when the condition does not hold. `keep_ttl`: an
        entry that is there keeps its own time to live."""
        return self._call("put", _key(key), _bytes(value),
                          _options(timeout=timeout, if_version=if_version, if_absent=if_absent, ttl=ttl,
                                   keep_ttl=keep_ttl), end=_version)

    def touch(self, key: Key, ttl: Optional[float], *, timeout: Optional[float] = None) -> Optional[int]:
        """Gives an entry another time to live. Returns its new version, or None when there is no such entry."""
        return self._call("touch", _key(key), _options(timeout=timeout, ttl=ttl), end=_version, absent=None)

    def delete(self, key: Key, *, if_version: Optional[int] = None, timeout: Optional[float] = None) -> int:
        """Returns the version that the deletion has, also when there was no such entry."""
        return self._call("delete", _key(key), _options(timeout=timeout, if_version=if_version), end=_version)

    def delete_range(self, shard_key: Text, *, begin: Text = b"", end: Optional[Text] = None, prefix: Text = b"",
                     timeout: Optional[float] = None) -> int:
        """Deletes the entries of a shard key whose sort keys lie in the range, however many they are: with no bound,
        all of them. Returns the version that the deletion has."""
        return self._call("delete_range", _bytes(shard_key), ctypes.byref(_range(begin, end, prefix)),
                          _options(timeout=timeout), end=_version)

    def increment(self, key: Key, by: int = 1, *, initial: int = 0, floor: Optional[int] = None,
                  ceiling: Optional[int] = None, ttl: Optional[float] = None, renew_ttl: bool = False,
                  timeout: Optional[float] = None) -> int:
        """Adds `by` to an entry that holds a decimal number, and returns what it is then. An absent one counts as
        `initial`. ConditionFailed: a limit is in the way, or the entry holds something else. `ttl` is for an entry that
        this creates, and with `renew_ttl` for each."""
        options = _options(timeout=timeout, initial=initial, floor=floor, ceiling=ceiling, ttl=ttl, renew_ttl=renew_ttl)
        return self._call("increment", _key(key), _signed(by), options, end=lambda answer: _counters(answer)[0])

    def write(self, batch: Batch, *, return_previous: bool = False, timeout: Optional[float] = None) -> BatchResult:
        """All changes of the batch, or none. `return_previous`: the result has what each change found."""
        return self._call("write", batch._handle, _options(timeout=timeout, return_previous=return_previous),
                          end=lambda answer: BatchResult(_version(answer), _counters(answer),
                                                         tuple(_part(part, _found) for part in _parts(answer))))

    def get_many(self, keys: Iterable[Key], *, any_replica: bool = False, max_age: Optional[float] = None,
                 timeout: Optional[float] = None) -> "list[Union[Found, None, Error]]":
        """A result for each key, in their order. What failed is there as its error, not raised."""
        return self._many("get_many", _c.Key, _keys(keys),
                          _options(timeout=timeout, any_replica=any_replica, max_age=max_age), _found)

    def put_many(self, entries: "Union[Mapping[Key, Text], Iterable[tuple[Key, Text]]]", *,
                 timeout: Optional[float] = None) -> "list[Union[int, Error]]":
        """Each entry is a put of its own, and has its version, or its error, in the result. Much cheaper than as many
        calls of `put`."""
        pairs = entries.items() if isinstance(entries, Mapping) else entries
        given = [_c.Entry(_key(key), _bytes(value)) for key, value in map(_several, pairs)]
        return self._many("put_many", _c.Entry, given, _options(timeout=timeout), _version)

    def delete_many(self, keys: Iterable[Key], *, timeout: Optional[float] = None) -> "list[Union[int, Error]]":
        """The same for deletions. `("a", "b")` is two keys here; one with a sort key is `[("a", "b")]`."""
        return self._many("delete_many", _c.Key, _keys(keys), _options(timeout=timeout), _version)

    def scan(self, shard_key: Text, *, begin: Text = b"", end: Optional[Text] = None, prefix: Text = b"",
             reverse: bool = False, keys_only: bool = False, any_replica: bool = False,
             max_age: Optional[float] = None, page: int = 1000, timeout: Optional[float] = None) -> Iterator[Entry]:
        """The entries of a shard key in the order of their sort keys, from `begin` up to but without `end`. Asks for
        `page` entries at a time: each page is a consistent view of one moment, all together are not. `keys_only`: the
        values are empty."""
        options = _options(timeout=timeout, any_replica=any_replica, keys_only=keys_only, limit=page, max_age=max_age)
        rest = _range(begin, end, prefix, reverse)
        while rest is not None:
            entries, rest = self._call("scan", _bytes(shard_key), ctypes.byref(rest), options, end=_page)
            yield from entries

    def scan_all(self, *, keys_only: bool = False, any_replica: bool = False, page: int = 1000,
                 timeout: Optional[float] = None) -> Iterator[Entry]:
        """Every entry of the cluster, in no order that could be relied on."""
        options = _options(timeout=timeout, any_replica=any_replica, keys_only=keys_only, limit=page)
        resume, more = b"", True
        while more:
            entries, resume = self._call("scan_all", _c.Bytes.of(resume), options, end=lambda answer: (
                _entries(answer), _c.library.ringfort_answer_resume(answer).copy()))
            more = resume != b""
            yield from entries

    def _call(self, name, *arguments, end, **absent):
        handle = self._handle
        if handle is None:
            raise InvalidArgument("InvalidArgument", "the client is closed (connect another one)")
        try:
            call = getattr(_c.library, f"ringfort_{name}")(handle, *arguments)
        finally:
            del handle  # Waiting needs no client.
        return _end(call, end, **absent)

    def _many(self, name, kind, given, options, read):
        return self._call(name, (kind * len(given))(*given), len(given), options, end=lambda answer: [
            _part(part, read) for part in _parts(answer)])


def _end(call, read, **absent):
    """Waits for the answer, reads it and frees the call. `absent`: what stands for an entry that is not there."""
    try:
        while not _c.library.ringfort_call_wait_for(call, 100):
            pass  # Python runs the handlers of signals.
        answer = _c.library.ringfort_call_wait(call)
        error = _error(answer)
        if error is None:
            return read(answer)
        if absent and error.code == "NotFound":
            return absent["absent"]
        raise error
    finally:
        _c.library.ringfort_call_free(call)


def _error(answer):
    code = _c.library.ringfort_answer_code(answer)
    if code == 0:
        return None
    name = _c.library.ringfort_code_name(code).decode()
    return _ERRORS.get(name, Error)(name, _c.library.ringfort_answer_message(answer).decode(errors="replace"),
                                    Effect(_c.library.ringfort_answer_effect(answer)),
                                    _c.library.ringfort_answer_retry_after_ms(answer) / 1000)


def _part(answer, read):
    error = _error(answer)
    if error is None:
        return read(answer)
    return None if error.code == "NotFound" else error


def _parts(answer):
    return [_c.library.ringfort_answer_part(answer, i) for i in range(_c.library.ringfort_answer_part_count(answer))]


def _version(answer):
    return _c.library.ringfort_answer_version(answer)


def _ttl(answer):
    return _c.library.ringfort_answer_ttl_ms(answer) / 1000 or None


def _found(answer):
    return Found(_c.library.ringfort_answer_value(answer).copy(), _version(answer), _ttl(answer))


def _counters(answer):
    return tuple(_c.library.ringfort_answer_counter(answer, i)
                 for i in range(_c.library.ringfort_answer_counter_count(answer)))


def _entries(answer):
    entries = []
    for part in _parts(answer):
        key = _c.library.ringfort_answer_key(part)
        entries.append(Entry(key.shard_key.copy(), key.sort_key.copy(),
                             _c.library.ringfort_answer_value(part).copy(), _version(part), _ttl(part)))
    return entries


def _page(answer):
    """The entries, and the range that is left, or None."""
    left = _c.AnsweredRange()
    if not _c.library.ringfort_answer_rest(answer, ctypes.byref(left)):
        return _entries(answer), None
    end = _c.Bytes.of(left.end.copy()) if left.end.data else _c.Bytes(None, 0)
    return _entries(answer), _c.Range(_c.Bytes.of(left.begin.copy()), end, _c.Bytes.of(left.prefix.copy()), left.reverse)


def _bytes(text):
    if isinstance(text, str):
        text = text.encode()
    if not isinstance(text, bytes):
        raise TypeError(f"bytes or str are stored, not {type(text).__name__}")
    return _c.Bytes.of(text)


def _range(begin, end, prefix, reverse=False):
    return _c.Range(_bytes(begin), _c.Bytes(None, 0) if end is None else _bytes(end), _bytes(prefix), int(reverse))


def _several(things):
    """A text would be taken apart without a word: "ab" as the keys "a" and "b"."""
    if isinstance(things, (str, bytes, bytearray, memoryview)):
        raise TypeError(f"a list of keys, or of (key, value), is wanted here, not {type(things).__name__}")
    return things


def _keys(keys):
    return [_key(key) for key in _several(keys)]


def _key(key):
    shard_key, sort_key = key if isinstance(key, tuple) else (key, b"")
    return _c.Key(_bytes(shard_key), _bytes(sort_key))


def _signed(number):
    """ctypes would cut a larger one off without a word."""
    if not -(1 << 63) <= number < 1 << 63:
        raise InvalidArgument("InvalidArgument", f"{number} does not fit into 64 bits with a sign")
    return number


def _options(*, timeout=None, any_replica=False, if_version=None, if_absent=False, if_present=False, keys_only=False,
             limit=None, initial=0, floor=None, ceiling=None, ttl=None, keep_ttl=False, renew_ttl=False,
             max_age=None, return_previous=False, tls=None, token=None):
    if timeout is not None and not 0.001 <= timeout <= 86400:
        raise InvalidArgument("InvalidArgument", f"the timeout is {timeout} s (give 0.001 to 86400)")
    if limit is not None and not 1 <= limit < 1 << 32:
        raise InvalidArgument("InvalidArgument", f"a page of {limit} entries (give at least 1)")
    if if_version is not None and not 0 <= if_version < 1 << 64:
        raise InvalidArgument("InvalidArgument", f"{if_version} is no version (give one that a call returned)")
    if ttl is not None and not 0.001 <= ttl <= 100 * 365 * 86400:
        raise InvalidArgument("InvalidArgument", f"a time to live of {ttl} s (give 0.001 to 100 years, or None)")
    if max_age is not None and not 0.001 <= max_age <= 86400:
        raise InvalidArgument("InvalidArgument", f"a greatest age of {max_age} s (give 0.001 to 86400, or None)")
    flags = ((_c.ANY_REPLICA if any_replica else 0) | (_c.IF_ABSENT if if_absent else 0)
             | (_c.IF_PRESENT if if_present else 0) | (_c.IF_VERSION if if_version is not None else 0)
             | (_c.FLOOR if floor is not None else 0) | (_c.CEILING if ceiling is not None else 0)
             | (_c.KEYS_ONLY if keys_only else 0) | (_c.KEEP_TTL if keep_ttl else 0)
             | (_c.RENEW_TTL if renew_ttl else 0) | (_c.RETURN_PREVIOUS if return_previous else 0))
    return _c.Options(struct_size=ctypes.sizeof(_c.Options), timeout_ms=round((timeout or 0) * 1000), flags=flags,
                      version=if_version or 0, limit=limit or 0, initial=_signed(initial), floor=_signed(floor or 0),
                      ceiling=_signed(ceiling or 0), ttl_ms=round((ttl or 0) * 1000),
                      max_age_ms=round((max_age or 0) * 1000), tls=os.fsencode(tls) if tls else None,
                      token=token.encode() if token else None)
