"""The C interface (ringfort/c.h) as ctypes sees it."""

import ctypes
import os
import pathlib

SONAME = "libringfort-c.so.0"


def _load():
    """The library that RINGFORT_LIBRARY names; else the one beside this file; else the system's."""
    named = os.environ.get("RINGFORT_LIBRARY")
    beside = pathlib.Path(__file__).with_name(SONAME)
    path = named or (str(beside) if beside.exists() else SONAME)
    try:
        return ctypes.CDLL(path)
    except OSError as error:
        raise ImportError(f"cannot load Ringfort's client library: {error} "
                          "(install ringfort, or name the file in RINGFORT_LIBRARY)") from error


class Bytes(ctypes.Structure):
    _fields_ = [("data", ctypes.c_char_p), ("size", ctypes.c_size_t)]

    @classmethod
    def of(cls, text):
        return cls(text, len(text))


class Key(ctypes.Structure):
    _fields_ = [("shard_key", Bytes), ("sort_key", Bytes)]


class Entry(ctypes.Structure):
    _fields_ = [("key", Key), ("value", Bytes)]


class Range(ctypes.Structure):
    _fields_ = [("begin", Bytes), ("end", Bytes), ("prefix", Bytes), ("reverse", ctypes.c_int)]


class Options(ctypes.Structure):
    _fields_ = [("struct_size", ctypes.c_size_t), ("timeout_ms", ctypes.c_uint32), ("flags", ctypes.c_uint32),
                ("version", ctypes.c_uint64), ("limit", ctypes.c_uint32), ("reserved", ctypes.c_uint32),
                ("initial", ctypes.c_int64), ("floor", ctypes.c_int64), ("ceiling", ctypes.c_int64),
                ("ttl_ms", ctypes.c_uint64), ("max_age_ms", ctypes.c_uint64), ("tls", ctypes.c_char_p),
                ("token", ctypes.c_char_p)]


# Flags of Options.
(ANY_REPLICA, IF_ABSENT, IF_PRESENT, IF_VERSION, FLOOR, CEILING, KEYS_ONLY, KEEP_TTL, RENEW_TTL, AT_LEAST_ONCE,
 RETURN_PREVIOUS) = (1 << bit for bit in range(11))


class Answered(ctypes.Structure):
    """Bytes that the library returns: with a pointer of another type, since c_char_p would end at a zero."""
    _fields_ = [("data", ctypes.c_void_p), ("size", ctypes.c_size_t)]

    def copy(self):
        return ctypes.string_at(self.data, self.size) if self.size else b""


class AnsweredKey(ctypes.Structure):
    _fields_ = [("shard_key", Answered), ("sort_key", Answered)]


class AnsweredRange(ctypes.Structure):
    _fields_ = [("begin", Answered), ("end", Answered), ("prefix", Answered), ("reverse", ctypes.c_int)]


library = _load()


def _declare():
    handle, options, number = ctypes.c_void_p, ctypes.POINTER(Options), ctypes.c_size_t
    signatures = {
        "connect": (handle, ctypes.c_char_p, options, ctypes.POINTER(handle)),
        "set_token": (None, handle, ctypes.c_char_p),
        "close": (None, handle),
        "get": (handle, handle, Key, options),
        "put": (handle, handle, Key, Bytes, options),
        "delete": (handle, handle, Key, options),
        "delete_range": (handle, handle, Bytes, ctypes.POINTER(Range), options),
        "increment": (handle, handle, Key, ctypes.c_int64, options),
        "touch": (handle, handle, Key, options),
        "write": (handle, handle, handle, options),
        "get_many": (handle, handle, ctypes.POINTER(Key), number, options),
        "put_many": (handle, handle, ctypes.POINTER(Entry), number, options),
        "delete_many": (handle, handle, ctypes.POINTER(Key), number, options),
        "scan": (handle, handle, Bytes, ctypes.POINTER(Range), options),
        "scan_all": (handle, handle, Bytes, options),
        "batch_new": (handle, Bytes),
        "batch_free": (None, handle),
        "batch_put": (None, handle, Bytes, Bytes, options),
        "batch_delete": (None, handle, Bytes, options),
        "batch_increment": (None, handle, Bytes, ctypes.c_int64, options),
        "batch_touch": (None, handle, Bytes, options),
        "batch_delete_range": (None, handle, ctypes.POINTER(Range)),
        "batch_check": (None, handle, Bytes, options),
        "call_wait": (handle, handle),
        "call_wait_for": (ctypes.c_int, handle, ctypes.c_uint32),
        "call_free": (None, handle),
        "answer_code": (ctypes.c_int, handle),
        "answer_message": (ctypes.c_char_p, handle),
        "answer_effect": (ctypes.c_int, handle),
        "answer_retry_after_ms": (ctypes.c_uint32, handle),
        "answer_version": (ctypes.c_uint64, handle),
        "answer_ttl_ms": (ctypes.c_uint64, handle),
        "answer_value": (Answered, handle),
        "answer_key": (AnsweredKey, handle),
        "answer_counter_count": (number, handle),
        "answer_counter": (ctypes.c_int64, handle, number),
        "answer_part_count": (number, handle),
        "answer_part": (handle, handle, number),
        "answer_rest": (ctypes.c_int, handle, ctypes.POINTER(AnsweredRange)),
        "answer_resume": (Answered, handle),
        "code_name": (ctypes.c_char_p, ctypes.c_int),
        "library_version": (ctypes.c_char_p,),
    }
    # Only these let go of the interpreter's lock: to get it back from a busy thread takes 5 ms. None of them touches a
    # batch, so threads may share one. call_wait is only for a call that has ended.
    slow = {"connect", "close", "call_wait_for", "get_many", "put_many", "delete_many"}
    locked = ctypes.PyDLL(library._name)
    for name, (result, *arguments) in signatures.items():
        if name not in slow:
            setattr(library, f"ringfort_{name}", getattr(locked, f"ringfort_{name}"))
        function = getattr(library, f"ringfort_{name}")
        function.restype = result
        function.argtypes = arguments


_declare()
