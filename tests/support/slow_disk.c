// A library for LD_PRELOAD that delays each sync while the file $SLOW_DISK exists. The file contains
// the delay in milliseconds; an empty file blocks the sync for as long as it stays empty.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static void lag(void) {
  const char* name = getenv("SLOW_DISK");
  FILE* file;
  while (name != NULL && (file = fopen(name, "r")) != NULL) {
    int ms = 0;
    int said = fscanf(file, "%d", &ms);
    fclose(file);
    usleep(said == 1 ? ms * 1000 : 50000);
    if (said == 1)
      return;
  }
}
int fdatasync(int f) {
  lag();
  return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(f);
}
int fsync(int f) {
  lag();
  return ((int (*)(int))dlsym(RTLD_NEXT, "fsync"))(f);
}
