// More connections to one node than ringfort-bench can make, which takes a thread for each. On loopback only.
// crowd_load PORT CONNECTIONS CLIENTS OUTSTANDING SECONDS get|put SHARDS SHARD...
// Each client is an address of its own. Prints a line when all are connected, and at the end how many requests were
// served and how many failed. Frames are those of src/wire/frame.h, messages those of proto/ringfort/client.proto.
#define XXH_INLINE_ALL
#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <xxhash.h>

enum { kHeader = 32, kHello = 1, kHelloReply = 2, kRequest = 4, kKeys = 5003, kValueBytes = 100, kOutstandingMax = 1000 };

struct bytes {
  size_t size;
  char at[256];
};

struct connection {
  int fd;
  size_t seen;  // Of the answer that is coming.
  unsigned char begin[kHeader + 1];
};

static struct bytes requests[kKeys];
static long served, failed;

static struct bytes join(struct bytes left, struct bytes right) {
  memcpy(left.at + left.size, right.at, right.size);
  left.size += right.size;
  return left;
}

static struct bytes varint(size_t value) {
  struct bytes out = {0};
  for (; value > 127; value >>= 7) out.at[out.size++] = (char)(value | 128);
  out.at[out.size++] = (char)value;
  return out;
}

static struct bytes number(int field, size_t value) { return join(varint(field << 3), varint(value)); }
static struct bytes nested(int field, struct bytes in) { return join(join(varint(field << 3 | 2), varint(in.size)), in); }

static struct bytes frame(char type, uint64_t id, struct bytes payload) {
  struct bytes header = {kHeader, {'R', 'G', 'F', 'T', 1, type}};
  memcpy(header.at + 8, &payload.size, 4);
  memcpy(header.at + 16, &id, 8);
  const uint64_t sum = XXH3_64bits_withSeed(payload.at, payload.size, XXH3_64bits(header.at, 24));
  memcpy(header.at + 24, &sum, 8);
  return join(header, payload);
}

static void make_requests(int puts, size_t shards, const char *is_wanted) {
  const struct bytes value = {kValueBytes};
  for (int made = 0, i = 0; made < kKeys; i++) {
    struct bytes key;
    key.size = sprintf(key.at, "crowd-%d", i);
    const size_t shard = (XXH3_64bits(key.at, key.size) >> 32) * shards >> 32;
    if (!is_wanted[shard]) continue;
    const struct bytes body = puts ? nested(12, nested(4, join(nested(2, nested(1, key)), nested(3, value))))
                                   : nested(11, nested(1, nested(1, key)));
    requests[made++] = frame(kRequest, i + 1, join(join(number(2, shard), number(3, 2000)), body));
  }
}

static int dial(int port, int client) {
  const int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  const struct sockaddr_in from = {AF_INET, 0, {htonl(0x7f010001 + client)}}, to = {AF_INET, htons(port), {htonl(0x7f000001)}};
  const struct bytes hello = frame(kHello, 0, (struct bytes){0});
  char reply[4096];
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (bind(fd, (const void *)&from, sizeof from) || connect(fd, (const void *)&to, sizeof to)) err(1, "cannot connect");
  send(fd, hello.at, hello.size, MSG_NOSIGNAL);
  if (recv(fd, reply, sizeof reply, 0) < kHeader || reply[5] != kHelloReply) errx(1, "the node refuses a connection");
  return fd;
}

static void ask(int fd, int count) {
  static char out[kOutstandingMax * sizeof(struct bytes)];
  static size_t next;
  size_t size = 0;
  while (count-- > 0) {
    const struct bytes *request = &requests[next++ % kKeys];
    memcpy(out + size, request->at, request->size);
    size += request->size;
  }
  send(fd, out, size, MSG_NOSIGNAL);  // The next receive tells of an error.
}

// How many answers have ended. One that failed begins with field 1.
static int take_answers(struct connection *c, const unsigned char *in, size_t size) {
  int answers = 0;
  for (size_t i = 0; i < size; i++) {
    if (c->seen <= kHeader) c->begin[c->seen] = in[i];
    uint32_t payload;
    memcpy(&payload, c->begin + 8, 4);
    if (++c->seen < kHeader + payload) continue;
    ++*(payload > 0 && c->begin[kHeader] >> 3 == 1 ? &failed : &served);
    c->seen = 0;
    answers++;
  }
  return answers;
}

static double now(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return time.tv_sec + time.tv_nsec / 1e9;
}

int main(int argc, char **argv) {
  if (argc < 9 || atoi(argv[4]) > kOutstandingMax) errx(2, "wrong arguments (scripts/measure crowd runs this)");
  const int count = atoi(argv[2]), shards = atoi(argv[7]), poller = epoll_create1(0);
  char *is_wanted = calloc(shards, 1);
  for (int i = 8; i < argc; i++) is_wanted[atoi(argv[i])] = 1;
  make_requests(!strcmp(argv[6], "put"), shards, is_wanted);
  struct connection *connections = calloc(count, sizeof *connections);
  for (int i = 0; i < count; i++) {
    connections[i].fd = dial(atoi(argv[1]), i % atoi(argv[3]));
    epoll_ctl(poller, EPOLL_CTL_ADD, connections[i].fd, &(struct epoll_event){EPOLLIN, {&connections[i]}});
  }
  puts("connected");
  fflush(stdout);
  const double end = now() + atoi(argv[5]);
  for (int i = 0; i < count; i++) ask(connections[i].fd, atoi(argv[4]));
  while (now() < end) {
    struct epoll_event events[256];
    for (int ready = epoll_wait(poller, events, 256, 100); ready-- > 0;) {
      static unsigned char in[1 << 16];
      struct connection *c = events[ready].data.ptr;
      const ssize_t size = recv(c->fd, in, sizeof in, 0);
      if (size <= 0) epoll_ctl(poller, EPOLL_CTL_DEL, c->fd, nullptr);
      if (size > 0) ask(c->fd, take_answers(c, in, size));
    }
  }
  printf("%ld %ld\n", served, failed);
}
