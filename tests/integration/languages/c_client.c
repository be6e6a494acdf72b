/* Every function of the C interface, against the cluster whose node the argument names.
 * With two more arguments the cluster has TLS: see Rights. */
#define _POSIX_C_SOURCE 200809L
#include <pthread.h>
#include <ringfort/c.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

static void Expect(int holds, int line, const char* what) {
  if (holds) return;
  fprintf(stderr, "c_client.c:%d: not so: %s\n", line, what);
  exit(1);
}
#define EXPECT(holds) Expect(holds, __LINE__, #holds)

static int Is(ringfort_bytes bytes, const char* text) {
  return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

/* Waits, expects the code and frees the call. Returns the version. */
static uint64_t End(ringfort_call* call, int code, int line) {
  const ringfort_answer* answer = ringfort_call_wait(call);
  const uint64_t version = ringfort_answer_version(answer);
  if (ringfort_answer_code(answer) != code) {
    fprintf(stderr, "c_client.c:%d: %s: %s\n", line,
            ringfort_code_name(ringfort_answer_code(answer)), ringfort_answer_message(answer));
    exit(1);
  }
  ringfort_call_free(call);
  return version;
}
#define END(call, code) End(call, code, __LINE__)

struct Heard {
  ringfort_call* next;
  int times;
  int code_of_wait;
};

static void Hear(const ringfort_answer* answer, void* context) {
  struct Heard* heard = context;
  EXPECT(ringfort_answer_code(answer) == RINGFORT_OK);
  if (heard->next != nullptr) {
    heard->code_of_wait = ringfort_answer_code(ringfort_call_wait(heard->next));
  }
  ++heard->times;
}

static void Entries(ringfort_client* client) {
  const ringfort_key key = ringfort_text_key("c", "name");
  const uint64_t first = END(ringfort_put(client, key, ringfort_text("Ada"), nullptr), RINGFORT_OK);
  ringfort_call* call = ringfort_get(client, key, nullptr);
  const ringfort_answer* answer = ringfort_call_wait(call);
  EXPECT(Is(ringfort_answer_value(answer), "Ada"));
  EXPECT(ringfort_answer_version(answer) == first);
  ringfort_call_free(call);

  ringfort_options options = RINGFORT_OPTIONS;
  options.flags = RINGFORT_IF_VERSION;
  options.version = first;
  EXPECT(END(ringfort_put(client, key, ringfort_text("Ada L."), &options), RINGFORT_OK) > first);
  END(ringfort_put(client, key, ringfort_text("lost"), &options), RINGFORT_CONDITION_FAILED);
  options.flags = RINGFORT_ANY_REPLICA;
  END(ringfort_delete(client, key, &options), RINGFORT_INVALID_ARGUMENT);
  END(ringfort_delete(client, key, nullptr), RINGFORT_OK);
  END(ringfort_get(client, key, nullptr), RINGFORT_NOT_FOUND);
}

static void BatchesAndScans(ringfort_client* client) {
  ringfort_batch* batch = ringfort_batch_new(ringfort_text("c"));
  ringfort_options counter = RINGFORT_OPTIONS;
  counter.initial = 40;
  ringfort_batch_put(batch, ringfort_text("a"), ringfort_text("1"), nullptr);
  ringfort_batch_put(batch, ringfort_text("b"), ringfort_text("2"), nullptr);
  ringfort_batch_delete(batch, ringfort_text("z"), nullptr);
  ringfort_batch_increment(batch, ringfort_text("n"), 2, &counter);
  ringfort_call* call = ringfort_write(client, batch, nullptr);
  const ringfort_answer* answer = ringfort_call_wait(call);
  EXPECT(ringfort_answer_counter_count(answer) == 1);
  EXPECT(ringfort_answer_counter(answer, 0) == 42);
  ringfort_call_free(call);
  ringfort_options absent = RINGFORT_OPTIONS;
  absent.flags = RINGFORT_IF_ABSENT;
  ringfort_batch_check(batch, ringfort_text("a"), &absent);
  END(ringfort_write(client, batch, nullptr), RINGFORT_CONDITION_FAILED);
  ringfort_batch_free(batch);

  ringfort_options two = RINGFORT_OPTIONS;
  two.limit = 2;
  ringfort_range range;
  call = ringfort_scan(client, ringfort_text("c"), nullptr, &two);
  answer = ringfort_call_wait(call);
  EXPECT(ringfort_answer_part_count(answer) == 2);
  EXPECT(Is(ringfort_answer_key(ringfort_answer_part(answer, 1)).sort_key, "b"));
  EXPECT(ringfort_answer_rest(answer, &range) == 1);
  ringfort_call* next = ringfort_scan(client, ringfort_text("c"), &range, nullptr);
  ringfort_call_free(call);
  answer = ringfort_call_wait(next);
  EXPECT(ringfort_answer_part_count(answer) == 1);
  EXPECT(Is(ringfort_answer_value(ringfort_answer_part(answer, 0)), "42"));
  EXPECT(ringfort_answer_rest(answer, &range) == 0);
  ringfort_call_free(next);
  call = ringfort_increment(client, ringfort_text_key("c", "n"), -2, nullptr);
  EXPECT(ringfort_answer_counter(ringfort_call_wait(call), 0) == 40);
  ringfort_call_free(call);
}

static void EntriesThatEnd(ringfort_client* client) {
  const ringfort_key key = ringfort_text_key("ends", "");
  ringfort_options options = RINGFORT_OPTIONS;
  options.ttl_ms = 60000;
  END(ringfort_put(client, key, ringfort_text("1"), &options), RINGFORT_OK);
  ringfort_call* call = ringfort_get(client, key, nullptr);
  const uint64_t left = ringfort_answer_ttl_ms(ringfort_call_wait(call));
  EXPECT(left > 30000 && left <= 60001);
  ringfort_call_free(call);
  END(ringfort_touch(client, key, nullptr), RINGFORT_OK);
  call = ringfort_get(client, key, nullptr);
  EXPECT(ringfort_answer_ttl_ms(ringfort_call_wait(call)) == 0);
  ringfort_call_free(call);
  END(ringfort_touch(client, ringfort_text_key("absent", ""), &options), RINGFORT_NOT_FOUND);
  options.ttl_ms = UINT64_MAX;
  END(ringfort_put(client, key, ringfort_text("1"), &options), RINGFORT_INVALID_ARGUMENT);
}

static void Ranges(ringfort_client* client) {
  END(ringfort_put(client, ringfort_text_key("r", "a/1"), ringfort_text("1"), nullptr),
      RINGFORT_OK);
  END(ringfort_put(client, ringfort_text_key("r", "b"), ringfort_text("1"), nullptr), RINGFORT_OK);
  ringfort_options options = RINGFORT_OPTIONS;
  options.max_age_ms = 1000;
  END(ringfort_get(client, ringfort_text_key("r", "b"), &options), RINGFORT_OK);
  ringfort_range range;
  memset(&range, 0, sizeof range);
  range.prefix = ringfort_text("a/");
  END(ringfort_delete_range(client, ringfort_text("r"), &range, nullptr), RINGFORT_OK);
  END(ringfort_get(client, ringfort_text_key("r", "a/1"), nullptr), RINGFORT_NOT_FOUND);
  END(ringfort_get(client, ringfort_text_key("r", "b"), nullptr), RINGFORT_OK);
  options.flags = RINGFORT_AT_LEAST_ONCE;
  END(ringfort_delete_range(client, ringfort_text("r"), &range, &options), RINGFORT_OK);
}

static void Many(ringfort_client* client) {
  enum { kEntries = 100 };
  static char names[kEntries][16];
  ringfort_entry entries[kEntries];
  ringfort_key keys[kEntries];
  for (int i = 0; i < kEntries; ++i) {
    snprintf(names[i], sizeof names[i], "many-%d", i);
    keys[i] = ringfort_text_key(names[i], "");
    entries[i].key = keys[i];
    entries[i].value = ringfort_text(names[i]);
  }
  ringfort_options for_an_hour = RINGFORT_OPTIONS;
  for_an_hour.ttl_ms = 3600000;
  END(ringfort_put_many(client, entries, kEntries, &for_an_hour), RINGFORT_OK);
  ringfort_call* call = ringfort_get_many(client, keys, kEntries, nullptr);
  const ringfort_answer* answer = ringfort_call_wait(call);
  EXPECT(ringfort_answer_part_count(answer) == kEntries);
  for (size_t i = 0; i < kEntries; ++i) {
    EXPECT(Is(ringfort_answer_value(ringfort_answer_part(answer, i)), names[i]));
    EXPECT(ringfort_answer_ttl_ms(ringfort_answer_part(answer, i)) > 0);
  }
  ringfort_call_free(call);

  size_t found = 0;
  ringfort_call* page = ringfort_scan_all(client, ringfort_text(""), nullptr);
  for (;;) {
    answer = ringfort_call_wait(page);
    EXPECT(ringfort_answer_code(answer) == RINGFORT_OK);
    found += ringfort_answer_part_count(answer);
    const ringfort_bytes resume = ringfort_answer_resume(answer);
    if (resume.size == 0) break;
    ringfort_call* next = ringfort_scan_all(client, resume, nullptr);
    ringfort_call_free(page);
    page = next;
  }
  ringfort_call_free(page);
  EXPECT(found >= kEntries);
  END(ringfort_delete_many(client, keys, kEntries, nullptr), RINGFORT_OK);
  END(ringfort_get(client, keys[0], nullptr), RINGFORT_NOT_FOUND);
}

static void Callbacks(ringfort_client* client) {
  struct Heard heard = {nullptr, 0, RINGFORT_OK};
  ringfort_call* call =
      ringfort_put(client, ringfort_text_key("c", "x"), ringfort_text("1"), nullptr);
  ringfort_call_wait(call);
  ringfort_call_then(call, Hear, &heard); /* At once, for it has ended. */
  EXPECT(heard.times == 1);
  ringfort_call_free(call);
  /* Freed before it ends: heard all the same, before the client is gone. */
  call = ringfort_get(client, ringfort_text_key("c", "x"), nullptr);
  ringfort_call_then(call, Hear, &heard);
  ringfort_call_free(call);
  END(ringfort_get(client, ringfort_text_key("c", "x"), nullptr), RINGFORT_OK);
}

static void NoteCode(const ringfort_answer* answer, void* code) {
  *(int*)code = ringfort_answer_code(answer);
}

/* The thread that would bring the answer stays in the parent. */
static void ACallbackInAChildOfFork(ringfort_client* client) {
  ringfort_call* call = ringfort_get(client, ringfort_text_key("c", "x"), nullptr);
  const pid_t child = fork();
  if (child == 0) {
    int code = RINGFORT_OK;
    alarm(20);
    ringfort_call_then(call, NoteCode, &code);
    _exit(code == RINGFORT_INVALID_ARGUMENT ? 0 : 1);
  }
  int end = 1;
  EXPECT(waitpid(child, &end, 0) == child && end == 0);
  END(call, RINGFORT_OK);
}

static void PassLock(const ringfort_answer* answer, void* lock) {
  (void)answer;
  pthread_mutex_lock(lock);
  pthread_mutex_unlock(lock);
}

/* Who waits is woken before the callback runs. */
static void ACallbackNeedsTheWaitersLock(ringfort_client* client) {
  static pthread_mutex_t lock;
  pthread_mutexattr_t recursive; /* A call that has ended is heard by this thread. */
  pthread_mutexattr_init(&recursive);
  pthread_mutexattr_settype(&recursive, PTHREAD_MUTEX_RECURSIVE);
  pthread_mutex_init(&lock, &recursive);
  pthread_mutex_lock(&lock);
  ringfort_call* call =
      ringfort_put(client, ringfort_text_key("c", "x"), ringfort_text("1"), nullptr);
  ringfort_call_then(call, PassLock, &lock);
  END(call, RINGFORT_OK);
  pthread_mutex_unlock(&lock);
}

/* `tls` has the certificate of a reader, `token` is a writer's. */
static int Rights(const char* seeds, const char* tls, const char* token) {
  const ringfort_key key = ringfort_text_key("c", "secret");
  ringfort_client* reader = nullptr;
  ringfort_client* writer = nullptr;
  ringfort_options options = RINGFORT_OPTIONS;
  options.timeout_ms = 20000;
  END(ringfort_connect(seeds, &options, &reader), RINGFORT_UNAUTHENTICATED);
  options.tls = tls;
  END(ringfort_connect(seeds, &options, &reader), RINGFORT_OK);
  options.token = "forged";
  END(ringfort_connect(seeds, &options, &writer), RINGFORT_UNAUTHENTICATED);
  options.token = token;
  END(ringfort_connect(seeds, &options, &writer), RINGFORT_OK);
  const uint64_t version = END(ringfort_put(writer, key, ringfort_text("1"), nullptr), RINGFORT_OK);
  END(ringfort_put(reader, key, ringfort_text("2"), nullptr), RINGFORT_PERMISSION_DENIED);
  EXPECT(END(ringfort_get(reader, key, nullptr), RINGFORT_OK) == version);
  ringfort_close(reader);
  ringfort_close(writer);
  return 0;
}

int main(int argc, char** argv) {
  if (argc == 4) return Rights(argv[1], argv[2], argv[3]);
  EXPECT(argc == 2);
  EXPECT(strcmp(ringfort_code_name(RINGFORT_OVERLOADED), "Overloaded") == 0);
  EXPECT(strcmp(ringfort_code_name(RINGFORT_PERMISSION_DENIED), "PermissionDenied") == 0);
  EXPECT(strcmp(ringfort_code_name(255), "Unknown") == 0);
  EXPECT(strcmp(ringfort_code_name(256), "Unknown") == 0);
  EXPECT(strlen(ringfort_library_version()) >= strlen("0.0.0"));

  ringfort_client* client = nullptr;
  ringfort_options soon = RINGFORT_OPTIONS;
  soon.timeout_ms = 500;
  soon.flags = RINGFORT_NO_BATCHING;
  END(ringfort_connect("127.0.0.1:1", &soon, &client), RINGFORT_UNAVAILABLE);
  EXPECT(client == nullptr);
  END(ringfort_connect("nowhere", nullptr, &client), RINGFORT_INVALID_ARGUMENT);
  ringfort_options no_size = {0};
  END(ringfort_connect(argv[1], &no_size, &client), RINGFORT_INVALID_ARGUMENT);

  END(ringfort_connect(argv[1], nullptr, &client), RINGFORT_OK);
  Entries(client);
  BatchesAndScans(client);
  EntriesThatEnd(client);
  Ranges(client);
  Many(client);
  Callbacks(client);
  ACallbackInAChildOfFork(client);
  ACallbackNeedsTheWaitersLock(client);
  ringfort_call* last = ringfort_get(client, ringfort_text_key("c", "x"), nullptr);
  ringfort_close(client);
  const int code = ringfort_answer_code(ringfort_call_wait(last));
  EXPECT(code == RINGFORT_OK || code == RINGFORT_CANCELLED);
  ringfort_call_free(last);
  puts("ok");
  return 0;
}
