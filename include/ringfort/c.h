/* The C interface of Ringfort's client library, for C and for other languages' bindings.
 *
 *   ringfort_client* client;
 *   ringfort_call* call = ringfort_connect("10.0.0.1:7101,10.0.0.2:7101", NULL, &client);
 *   const ringfort_answer* answer = ringfort_call_wait(call);
 *   if (ringfort_answer_code(answer) != RINGFORT_OK) fail(ringfort_answer_message(answer));
 *   ringfort_call_free(call);
 *
 *   call = ringfort_get(client, ringfort_text_key("user:17", "name"), NULL);
 *   answer = ringfort_call_wait(call);
 *   if (ringfort_answer_code(answer) == RINGFORT_OK) use(ringfort_answer_value(answer));
 *   ringfort_call_free(call);
 *
 *   ringfort_close(client);
 *
 * Each call begins at once and returns a handle, never NULL. So many can be under way together:
 * begin them all, then wait for each. What a call means, its limits and its errors are those of the
 * method of ringfort::Client with the same name (ringfort/client.h).
 *
 * Memory: what goes into a call is copied before it returns. What comes out belongs to the call,
 * and is valid until its release. Bytes have a size, and need not end with a zero.
 *
 * Threads: all functions may be called from any thread. One handle is for one thread at a time.
 *
 * Compatibility: programs that were built with this header run with each later library of the same
 * soname. Functions, flags and fields at the end of ringfort_options may be added. */
#ifndef RINGFORT_C_H
#define RINGFORT_C_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#if defined(__GNUC__)
#define RINGFORT_API __attribute__((visibility("default")))
#else
#define RINGFORT_API
#endif

#ifdef __cplusplus
extern "C" {
#endif

typedef struct ringfort_client ringfort_client;
typedef struct ringfort_call ringfort_call;
typedef struct ringfort_answer ringfort_answer;
typedef struct ringfort_batch ringfort_batch;

typedef struct ringfort_bytes {
  const void* data; /* May be NULL when `size` is 0. */
  size_t size;
} ringfort_bytes;

/* The shard key decides where an entry lives; the sort key, which may be empty, orders the entries
 * of one shard key. */
typedef struct ringfort_key {
  ringfort_bytes shard_key;
  ringfort_bytes sort_key;
} ringfort_key;

typedef struct ringfort_entry {
  ringfort_key key;
  ringfort_bytes value;
} ringfort_entry;

/* How a call ended. What each code means, and what to do: enum Code in ringfort/status.h. */
enum {
  RINGFORT_OK = 0,
  RINGFORT_NOT_FOUND = 1,
  RINGFORT_CONDITION_FAILED = 2,
  RINGFORT_INVALID_ARGUMENT = 3,
  RINGFORT_TOO_LARGE = 4,
  RINGFORT_OVERLOADED = 5,
  RINGFORT_DISK_FULL = 6,
  RINGFORT_UNAVAILABLE = 8,
  RINGFORT_DEADLINE_EXCEEDED = 9,
  RINGFORT_SESSION_EXPIRED = 10,
  RINGFORT_WRONG_CLUSTER = 11,
  RINGFORT_CORRUPTION = 12,
  RINGFORT_IO_ERROR = 13,
  RINGFORT_CANCELLED = 14,
  RINGFORT_UNSUPPORTED = 15,
  RINGFORT_INTERNAL = 16,
  RINGFORT_UNAUTHENTICATED = 17,
  RINGFORT_PERMISSION_DENIED = 18
};

/* Whether a write that failed has happened. */
enum { RINGFORT_NOT_APPLIED = 0, RINGFORT_APPLIED = 1, RINGFORT_EFFECT_UNKNOWN = 2 };

/* Flags of ringfort_options. One that a call does not know is RINGFORT_INVALID_ARGUMENT. */
enum {
  /* Reads: from any replica. May be old, and works while the shard has no primary. */
  RINGFORT_ANY_REPLICA = 1,
  /* Writes: only if the entry is absent, is present (in a batch), has the version `version`. */
  RINGFORT_IF_ABSENT = 2,
  RINGFORT_IF_PRESENT = 4,
  RINGFORT_IF_VERSION = 8,
  /* Increments: `floor` and `ceiling` hold. */
  RINGFORT_FLOOR = 16,
  RINGFORT_CEILING = 32,
  /* Scans: entries without their values. */
  RINGFORT_KEYS_ONLY = 64,
  /* Puts: an entry that is there keeps its own time to live; `ttl_ms` is for a new one. */
  RINGFORT_KEEP_TTL = 128,
  /* Increments: `ttl_ms` is also for an entry that is there. */
  RINGFORT_RENEW_TTL = 256,
  /* Writes: one that had to be sent again may happen twice (AtLeastOnce in ringfort/calls.h). */
  RINGFORT_AT_LEAST_ONCE = 512,
  /* ringfort_write: the answer has a part for each change, with what it found. None: the batch had
   * to be sent again, and nobody knows it any more. */
  RINGFORT_RETURN_PREVIOUS = 1024,
  /* ringfort_connect: no write waits for others (ClientOptions::batch_writes in calls.h). */
  RINGFORT_NO_BATCHING = 2048
};

/* NULL in a call stands for all defaults. Begin with RINGFORT_OPTIONS, then set fields. */
typedef struct ringfort_options {
  size_t struct_size;  /* sizeof(ringfort_options), as the caller knows it. */
  uint32_t timeout_ms; /* 0: the client's, which ringfort_connect sets (5,000 by default). */
  uint32_t flags;
  uint64_t version;
  uint32_t limit;    /* Scans: entries in a page; 0: 1,000. */
  uint32_t reserved; /* 0. */
  int64_t initial;   /* Increments: what an absent entry counts as. */
  int64_t floor;
  int64_t ceiling;
  uint64_t ttl_ms; /* Puts, increments, touches: how long the entry lives; 0: for ever. */
  /* Reads: from any replica whose data hold all that was acknowledged until so long before; 0: no
   * such thing. Not together with RINGFORT_ANY_REPLICA. */
  uint64_t max_age_ms;
  /* ringfort_connect: as ClientOptions::tls in ringfort/calls.h; NULL: without TLS. */
  const char* tls;
  /* ringfort_connect, with `tls`: a token that proves who asks; NULL: the certificate does. */
  const char* token;
} ringfort_options;

#define RINGFORT_OPTIONS {sizeof(ringfort_options), 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, NULL, NULL}

/* Which sort keys of a shard key; all zero: all of them. */
typedef struct ringfort_range {
  ringfort_bytes begin;  /* Inclusive. */
  ringfort_bytes end;    /* Exclusive; `data` NULL: to the last. */
  ringfort_bytes prefix; /* Only sort keys that begin so. */
  int reverse;           /* Not 0: from the end to the beginning. */
} ringfort_range;

/* Calls. */

/* `seeds`: HOST:PORT of some nodes, with commas between. Waits for the cluster; the call that it
 * returns has ended. `*client` is NULL unless its code is RINGFORT_OK. */
RINGFORT_API ringfort_call* ringfort_connect(const char* seeds, const ringfort_options* options,
                                             ringfort_client** client);
/* Replaces the token of a client that was connected with one. The nodes get it within 5 s, so call
 * this half a minute before the old one ends. NULL: nothing. From any thread. */
RINGFORT_API void ringfort_set_token(ringfort_client* client, const char* token);
/* Ends calls without an answer by RINGFORT_CANCELLED, and frees the client; NULL: nothing. Not in a
 * callback. Handles of its calls stay valid. */
RINGFORT_API void ringfort_close(ringfort_client* client);

RINGFORT_API ringfort_call* ringfort_get(ringfort_client* client, ringfort_key key,
                                         const ringfort_options* options);
RINGFORT_API ringfort_call* ringfort_put(ringfort_client* client, ringfort_key key,
                                         ringfort_bytes value, const ringfort_options* options);
RINGFORT_API ringfort_call* ringfort_delete(ringfort_client* client, ringfort_key key,
                                            const ringfort_options* options);
/* Deletes the entries of a shard key in the range, however many they are; NULL: all of them. */
RINGFORT_API ringfort_call* ringfort_delete_range(ringfort_client* client, ringfort_bytes shard_key,
                                                  const ringfort_range* range,
                                                  const ringfort_options* options);
/* What the entry holds then is the answer's counter 0. */
RINGFORT_API ringfort_call* ringfort_increment(ringfort_client* client, ringfort_key key,
                                               int64_t by, const ringfort_options* options);
/* Gives an entry the time to live of `options`, and leaves its value. */
RINGFORT_API ringfort_call* ringfort_touch(ringfort_client* client, ringfort_key key,
                                           const ringfort_options* options);
/* The batch stays the caller's. Counters of the answer: what its increments led to. */
RINGFORT_API ringfort_call* ringfort_write(ringfort_client* client, const ringfort_batch* batch,
                                           const ringfort_options* options);
/* Of these three the answer is ok, and has a part for each key or entry, in their order. But wrong
 * options, and a child of fork, get an error without parts: look at its code first. */
RINGFORT_API ringfort_call* ringfort_get_many(ringfort_client* client, const ringfort_key* keys,
                                              size_t count, const ringfort_options* options);
RINGFORT_API ringfort_call* ringfort_put_many(ringfort_client* client,
                                              const ringfort_entry* entries, size_t count,
                                              const ringfort_options* options);
RINGFORT_API ringfort_call* ringfort_delete_many(ringfort_client* client, const ringfort_key* keys,
                                                 size_t count, const ringfort_options* options);
/* One page: a part for each entry. `range` may be NULL. ringfort_answer_rest tells what to scan
 * next. */
RINGFORT_API ringfort_call* ringfort_scan(ringfort_client* client, ringfort_bytes shard_key,
                                          const ringfort_range* range,
                                          const ringfort_options* options);
/* One page of the whole store. `resume`: empty, then what ringfort_answer_resume said of the last
 * page. */
RINGFORT_API ringfort_call* ringfort_scan_all(ringfort_client* client, ringfort_bytes resume,
                                              const ringfort_options* options);

/* Changes of one shard key's entries that happen together or not at all. `options` of a change:
 * its condition, or a counter's; the timeout is that of ringfort_write. */
RINGFORT_API ringfort_batch* ringfort_batch_new(ringfort_bytes shard_key);
RINGFORT_API void ringfort_batch_free(ringfort_batch* batch);
RINGFORT_API void ringfort_batch_put(ringfort_batch* batch, ringfort_bytes sort_key,
                                     ringfort_bytes value, const ringfort_options* options);
RINGFORT_API void ringfort_batch_delete(ringfort_batch* batch, ringfort_bytes sort_key,
                                        const ringfort_options* options);
RINGFORT_API void ringfort_batch_increment(ringfort_batch* batch, ringfort_bytes sort_key,
                                           int64_t by, const ringfort_options* options);
/* The time to live is that of `options`. */
RINGFORT_API void ringfort_batch_touch(ringfort_batch* batch, ringfort_bytes sort_key,
                                       const ringfort_options* options);
RINGFORT_API void ringfort_batch_delete_range(ringfort_batch* batch, const ringfort_range* range);
/* Changes nothing, but the batch happens only if the condition holds. */
RINGFORT_API void ringfort_batch_check(ringfort_batch* batch, ringfort_bytes sort_key,
                                       const ringfort_options* options);

/* Waiting. */

/* The answer, once it is there: at the call's timeout at the latest. Never NULL. In a callback it
 * does not wait for a call that has not ended, which is RINGFORT_INVALID_ARGUMENT. */
RINGFORT_API const ringfort_answer* ringfort_call_wait(ringfort_call* call);
/* Waits for at most so many milliseconds. Not 0: ringfort_call_wait would return at once now. */
RINGFORT_API int ringfort_call_wait_for(ringfort_call* call, uint32_t ms);
/* Calls `callback` once, with the answer, which is valid until it returns: on a thread of the
 * library, which it must not block, or at once when the answer is there. At most one for a call. It
 * is called also when the call is released before. */
RINGFORT_API void ringfort_call_then(ringfort_call* call,
                                     void (*callback)(const ringfort_answer* answer, void* context),
                                     void* context);
/* Frees the handle and its answer; NULL: nothing. A call without an answer goes on. */
RINGFORT_API void ringfort_call_free(ringfort_call* call);

/* Answers. */

RINGFORT_API int ringfort_answer_code(const ringfort_answer* answer);
/* One line for a human: cause and next step. Empty when ok. */
RINGFORT_API const char* ringfort_answer_message(const ringfort_answer* answer);
RINGFORT_API int ringfort_answer_effect(const ringfort_answer* answer);
/* How long to wait before another try; 0: no hint. */
RINGFORT_API uint32_t ringfort_answer_retry_after_ms(const ringfort_answer* answer);
/* Of the entry that was read or written; 0: none. */
RINGFORT_API uint64_t ringfort_answer_version(const ringfort_answer* answer);
/* What is left of the time to live of an entry that was read; 0: it lives for ever. */
RINGFORT_API uint64_t ringfort_answer_ttl_ms(const ringfort_answer* answer);
RINGFORT_API ringfort_bytes ringfort_answer_value(const ringfort_answer* answer);
/* Of a part of a scan. */
RINGFORT_API ringfort_key ringfort_answer_key(const ringfort_answer* answer);

RINGFORT_API size_t ringfort_answer_counter_count(const ringfort_answer* answer);
/* `index` below ringfort_answer_counter_count. */
RINGFORT_API int64_t ringfort_answer_counter(const ringfort_answer* answer, size_t index);

RINGFORT_API size_t ringfort_answer_part_count(const ringfort_answer* answer);
/* `index` below ringfort_answer_part_count. An answer of its own, which goes with the whole. */
RINGFORT_API const ringfort_answer* ringfort_answer_part(const ringfort_answer* answer,
                                                         size_t index);

/* Of a page of ringfort_scan: 1 and the range to scan next, or 0 when that was all. */
RINGFORT_API int ringfort_answer_rest(const ringfort_answer* answer, ringfort_range* rest);
/* Of a page of ringfort_scan_all: where the next begins; empty when that was all. */
RINGFORT_API ringfort_bytes ringfort_answer_resume(const ringfort_answer* answer);

/* The code's name: "NotFound"; "Unknown" of another number. */
RINGFORT_API const char* ringfort_code_name(int code);
/* The library's release, such as "1.2.3". */
RINGFORT_API const char* ringfort_library_version(void);

#ifdef __cplusplus
}
#endif

/* For keys and values that are text. */

static inline ringfort_bytes ringfort_text(const char* text) {
  ringfort_bytes bytes;
  bytes.data = text;
  bytes.size = text == NULL ? 0 : strlen(text);
  return bytes;
}

static inline ringfort_key ringfort_text_key(const char* shard_key, const char* sort_key) {
  ringfort_key key;
  key.shard_key = ringfort_text(shard_key);
  key.sort_key = ringfort_text(sort_key);
  return key;
}

#endif
