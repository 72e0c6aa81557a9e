/* A PKCS#11 library that passes every call on to SoftHSM, and adds the faults of a real HSM.
 *
 * The files in FOLDER select the faults (soft_hsm.rs). Signatures take DELAY_MS milliseconds. */
#include <dlfcn.h>
#include <stdio.h>
#include <unistd.h>

typedef unsigned long ulong;

/* CK_FUNCTION_LIST of version 2.40, and the positions of some functions in it. */
static struct list { unsigned char version[2]; void *function[68]; } real, own;
enum { LOGIN = 18, LOGOUT = 19, SIGN = 43 };

static ulong login(ulong session, ulong user, unsigned char *pin, ulong length) {
  FILE *log = fopen(FOLDER "/logins", "a");
  if (log) {
    fputc('\n', log);
    fclose(log);
  }
  return ((typeof(login) *)real.function[LOGIN])(session, user, pin, length);
}

static ulong sign(ulong session, unsigned char *data, ulong length, unsigned char *signature, ulong *size) {
  /* Without a buffer, the caller only asks for the signature's size. */
  if (signature) {
    usleep(DELAY_MS * 1000);
    while (access(FOLDER "/Hang", F_OK) == 0) usleep(10000);
    if (unlink(FOLDER "/LoseSession") == 0) {
      ((ulong (*)(ulong))real.function[LOGOUT])(session);
      return 0x101; /* CKR_USER_NOT_LOGGED_IN */
    }
  }
  ulong result = ((typeof(sign) *)real.function[SIGN])(session, data, length, signature, size);
  if (signature && access(FOLDER "/WrongSignature", F_OK) == 0) signature[40] ^= 1;
  return result;
}

ulong C_GetFunctionList(struct list **list) {
  void *library = dlopen(SOFTHSM, RTLD_NOW);
  struct list *found;
  if (!library || ((typeof(C_GetFunctionList) *)dlsym(library, "C_GetFunctionList"))(&found) != 0) return 5; /* CKR_GENERAL_ERROR */
  own = real = *found;
  own.function[LOGIN] = login;
  own.function[SIGN] = sign;
  *list = &own;
  return 0;
}
