/* SPDX-License-Identifier: Apache-2.0 */
/* Splits and validates "host:port" addresses. Only the syntax is checked; no name is resolved. */
#include "base/address.h"

#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "base/os/os.h"
#include "base/parse.h"

#define DIGITS "0123456789"
/* Container engines allow the underscore in service names. */
#define LABEL_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_" DIGITS
#define LABEL_MAX 63u

enum err address_split(const char *text, char *host, size_t host_size, unsigned *port)
{
    const char *colon = strrchr(text, ':');
    const char *begin = text;
    const char *end = colon;
    if (colon == NULL || colon == text) {
        return ERR_CONFIG;
    }
    const uint64_t number = decimal_or(colon + 1, 65535, 0);
    if (number == 0) {
        return ERR_CONFIG;
    }
    if (*begin == '[' && end[-1] == ']') {
        begin++;
        end--;
    }
    const size_t size = (size_t)(end - begin);
    if (end <= begin || size >= host_size) {
        return ERR_CONFIG;
    }
    memcpy(host, begin, size);
    host[size] = '\0';
    *port = (unsigned)number;
    return ERR_OK;
}

bool address_is_ip(const char *host)
{
    char six[OS_IP_TEXT];
    const size_t size = strcspn(host, "%");
    if (size >= sizeof six) {
        return false;
    }
    (void)snprintf(six, sizeof six, "%.*s", (int)size, host);
    return os_ip_is_valid(host, 4) || os_ip_is_valid(six, 16);
}

bool address_is_name(const char *host)
{
    const char *label = host;
    if (strlen(host) > LIMIT_HOST_NAME) {
        return false;
    }
    for (;;) {
        const size_t size = strspn(label, LABEL_CHARACTERS);
        const char *end = label + size;
        if (size == 0 || size > LABEL_MAX || label[0] == '-' || end[-1] == '-') {
            return false;
        }
        if (strcmp(end, "") == 0 || strcmp(end, ".") == 0) {
            return strspn(label, DIGITS) < size; /* the resolver reads "10.1" as an address */
        }
        if (*end != '.') {
            return false;
        }
        label = end + 1;
    }
}

bool address_is_valid(const char *text)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    return strlen(text) < LIMIT_ADDRESS &&
           address_split(text, host, sizeof host, &port) == ERR_OK &&
           (address_is_ip(host) || (text[0] != '[' && address_is_name(host)));
}

bool address_is_loopback(const char *text)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    return address_split(text, host, sizeof host, &port) == ERR_OK &&
           (strcmp(host, "::1") == 0 || (strncmp(host, "127.", 4) == 0 && os_ip_is_valid(host, 4)));
}

bool address_with_port(const char *text, unsigned port, char *out, size_t size)
{
    int length;
    if (address_is_valid(text)) {
        length = snprintf(out, size, "%s", text);
    } else {
        length = snprintf(out, size, "%s:%u", text, port);
    }
    return length > 0 && (size_t)length < size && address_is_valid(out);
}
