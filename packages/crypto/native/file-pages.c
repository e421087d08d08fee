/* A file mapped for reading counts as our memory page by page, once looked at, though the system may take any of it back.
   Only Linux tells which mappings are a file's, and only there is anything done. */
#include "file-pages.h"

#ifdef __linux__
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

size_t file_pages_release(const char *path, size_t length) {
  char line[4608];
  size_t covered = 0;
  FILE *maps = fopen("/proc/self/maps", "re");
  if (maps == NULL) return 0;
  while (fgets(line, sizeof(line), maps) != NULL) {
    uintptr_t start, end;
    const char *name = strchr(line, '/');
    if (name == NULL || strncmp(name, path, length) != 0 || name[length] != '\n') continue;
    if (sscanf(line, "%" SCNxPTR "-%" SCNxPTR " r--s", &start, &end) != 2) continue;
    /* A shared, read-only mapping: what is dropped here is read from the cache again when it is needed. */
    if (strstr(line, " r--s ") == NULL) continue;
    if (madvise((void *)start, end - start, MADV_DONTNEED) == 0) covered += end - start;
  }
  fclose(maps);
  return covered;
}

void file_pages_prefetch(int fd, int64_t offset, int64_t length) {
  /* An error comes up again when the range is read. */
  (void)posix_fadvise(fd, (off_t)offset, (off_t)length, POSIX_FADV_WILLNEED);
}

bool memory_discard(uint8_t *bytes, size_t length) {
  uintptr_t page = (uintptr_t)sysconf(_SC_PAGESIZE);
  uintptr_t start = ((uintptr_t)bytes + page - 1) / page * page;
  uintptr_t end = ((uintptr_t)bytes + length) / page * page;
  return start >= end || madvise((void *)start, end - start, MADV_DONTNEED) == 0;
}
#else
size_t file_pages_release(const char *path, size_t length) {
  (void)path;
  (void)length;
  return 0;
}

void file_pages_prefetch(int fd, int64_t offset, int64_t length) {
  (void)fd;
  (void)offset;
  (void)length;
}

bool memory_discard(uint8_t *bytes, size_t length) {
  (void)bytes;
  (void)length;
  return false;
}
#endif
