/*
 * mount_advice.h: what gov init and gov join say about the mount that govfsd will create.
 */
#ifndef GOVHOSTS_MOUNT_ADVICE_H
#define GOVHOSTS_MOUNT_ADVICE_H

#include <stdbool.h>

/*
 * Warns of local files that the mount will hide, and of SELinux.  Call it before govfsd first
 * starts.  conf_path: NULL is the default file.  Returns false if the host is not to mount.
 */
bool mount_advise(const char *conf_path, const char *state);

#endif
