/* SPDX-License-Identifier: MIT */
/* glibc_lower LIBRARY: changes a copy of one of this host's libraries so that
 * it does not require glibc 2.36. It does so only if the library needs that
 * version just for the functions of arc4random.c. The loader would refuse a
 * library that names an unknown version, even if the program defines the
 * functions. Any other library stays as it is.
 *
 * Only the table of needed versions changes: the entry for 2.36 gets the name
 * of another entry. The program's own functions satisfy any version. */
#define _GNU_SOURCE /* ElfW */
#include <fcntl.h>
#include <link.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

typedef ElfW(Ehdr) Header;
typedef ElfW(Shdr) Section;
typedef ElfW(Sym) Symbol;
typedef ElfW(Half) Index;
typedef ElfW(Verneed) Need;
typedef ElfW(Vernaux) Version;

struct library {
    const char *names;
    const Symbol *symbols;
    const Index *versions; /* of each symbol */
    size_t n_symbols;
    Need *needs; /* one for each library that it needs */
};

static void *at(void *base, size_t offset)
{
    return (char *)base + offset;
}

static struct library library_read(Header *file)
{
    struct library l = {0};
    const Section *all = at(file, file->e_shoff);

    for (const Section *s = all; s < all + file->e_shnum; s++) {
        if (s->sh_type == SHT_DYNSYM) {
            l.names = at(file, all[s->sh_link].sh_offset);
            l.symbols = at(file, s->sh_offset);
            l.n_symbols = s->sh_size / sizeof(Symbol);
        } else if (s->sh_type == SHT_GNU_versym) {
            l.versions = at(file, s->sh_offset);
        } else if (s->sh_type == SHT_GNU_verneed) {
            l.needs = at(file, s->sh_offset);
        }
    }
    return l;
}

/* Returns true if arc4random.c has all the symbols of that version. */
static bool is_replaced(const struct library *l, const Version *version)
{
    for (size_t i = 0; i < l->n_symbols; i++) {
        const char *name = l->names + l->symbols[i].st_name;
        if (l->versions[i] == version->vna_other &&
            strcmp(name, "arc4random") != 0 &&
            strcmp(name, "arc4random_buf") != 0)
            return false;
    }
    return true;
}

static void need_lower(const struct library *l, Need *need)
{
    Version *v = at(need, need->vn_aux), *unwanted = NULL, *other = NULL;

    for (int i = 0; i < need->vn_cnt; i++, v = at(v, v->vna_next)) {
        if (strcmp(l->names + v->vna_name, "GLIBC_2.36") == 0)
            unwanted = v;
        else
            other = v;
    }
    if (unwanted != NULL && other != NULL && is_replaced(l, unwanted)) {
        unwanted->vna_name = other->vna_name;
        unwanted->vna_hash = other->vna_hash;
    }
}

int main(int argc, char **argv)
{
    struct stat st;
    int fd = argc == 2 ? open(argv[1], O_RDWR | O_CLOEXEC) : -1;
    Header *file = fd < 0 || fstat(fd, &st) < 0
                       ? MAP_FAILED
                       : mmap(NULL, (size_t)st.st_size, PROT_READ | PROT_WRITE,
                              MAP_SHARED, fd, 0);
    if (file == MAP_FAILED) {
        perror("glibc_lower");
        return 1;
    }
    struct library l = library_read(file);
    if (l.names == NULL || l.versions == NULL || l.needs == NULL)
        return 0;
    for (Need *need = l.needs;; need = at(need, need->vn_next)) {
        need_lower(&l, need);
        if (need->vn_next == 0)
            return 0;
    }
}
