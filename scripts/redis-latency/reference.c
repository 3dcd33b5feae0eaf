// A minimal client of Redis's publish and subscribe, for Linux: two threads, each with one blocking socket.
//
//   reference PORT RATE BYTES WARMUP MESSAGES
//
// It prints two latencies in ns for each measured message: from when it was due, as latencydemo counts, and from when it was sent.
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL
#define CHANNEL "$9\r\nreference\r\n"
enum { MAX_FRAME = 65536, PATIENCE_S = 10 };

static int port, rate, bytes, count;
static int64_t *due, *sent, *arrived;

static void need(int ok, const char *what) {
  if (!ok) {
    fprintf(stderr, "reference: cannot %s\n", what);
    exit(1);
  }
}

static int64_t now(void) {
  struct timespec t;
  clock_gettime(CLOCK_MONOTONIC, &t);
  return t.tv_sec * SECOND + t.tv_nsec;
}

static int dial(void) {
  struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
  need(!connect(fd, (struct sockaddr *)&to, sizeof to) && !setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on), "connect");
  return fd;
}

// frame writes a command or an event whose payload is the number of a message, and returns its length.
static int frame(char *to, const char *verb, int number) {
  return sprintf(to, "*3\r\n$%zu\r\n%s\r\n" CHANNEL "$%d\r\n%0*d\r\n", strlen(verb), verb, bytes, bytes, number);
}

static void expect(int fd, const char *want, int size) {
  char got[MAX_FRAME];
  need(recv(fd, got, size, MSG_WAITALL) == size && !memcmp(got, want, size), "read what Redis should send");
}

static void *publish(void *unused) {
  char buffer[MAX_FRAME];
  int fd = dial();
  need(!prctl(PR_SET_TIMERSLACK, 1), "set the timer slack"); // by default, every sleep may end 50 us late
  int64_t start = now();
  for (int i = 0; i < count; i++) {
    int size = frame(buffer, "PUBLISH", i);
    due[i] = start + (i + 1) * SECOND / rate;
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &(struct timespec){due[i] / SECOND, due[i] % SECOND}, NULL);
    sent[i] = now();
    need(write(fd, buffer, size) == size, "publish");
    recv(fd, buffer, sizeof buffer, MSG_DONTWAIT); // an open loop does not wait for its acks
  }
  return unused;
}

int main(int argc, char **argv) {
  need(argc == 6, "run without PORT RATE BYTES WARMUP MESSAGES");
  int warmup = atoi(argv[4]);
  port = atoi(argv[1]), rate = atoi(argv[2]), bytes = atoi(argv[3]), count = warmup + atoi(argv[5]);
  need(rate > 0 && bytes >= 10 && bytes <= MAX_FRAME / 2 && warmup >= 0 && count > warmup, "use these numbers");
  due = calloc(count, sizeof *due), sent = calloc(count, sizeof *sent), arrived = calloc(count, sizeof *arrived);
  need(due && sent && arrived, "allocate");
  alarm(count / rate + PATIENCE_S);

  int fd = dial();
  const char *confirmation = "*3\r\n$9\r\nsubscribe\r\n" CHANNEL ":1\r\n";
  need(dprintf(fd, "*2\r\n$9\r\nSUBSCRIBE\r\n" CHANNEL) > 0, "subscribe");
  expect(fd, confirmation, strlen(confirmation));

  pthread_t publisher;
  need(!pthread_create(&publisher, NULL, publish, NULL), "start a thread");
  for (int i = 0; i < count; i++) {
    char want[MAX_FRAME];
    expect(fd, want, frame(want, "message", i));
    arrived[i] = now();
  }
  pthread_join(publisher, NULL);
  for (int i = warmup; i < count; i++)
    printf("%lld %lld\n", (long long)(arrived[i] - due[i]), (long long)(arrived[i] - sent[i]));
}
