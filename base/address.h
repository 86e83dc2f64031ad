/* SPDX-License-Identifier: Apache-2.0 */
/* Network addresses as text: "host:port", where the host is an IPv4 address, an IPv6 address in
 * brackets or a DNS name. No state; any thread. */
#ifndef RINGKEEP_BASE_ADDRESS_H
#define RINGKEEP_BASE_ADDRESS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/err.h"

/* Splits "host:port" and removes the brackets around the host. ERR_CONFIG if it is malformed. */
enum err address_split(const char *text, char *host, size_t host_size, unsigned *port) MUST_USE;
/* An IPv4 address, or an IPv6 address without brackets and with an optional "%zone". */
bool address_is_ip(const char *host);
/* A well-formed DNS name, with or without the final dot. A mistyped IP address is not one. */
bool address_is_name(const char *host);
/* Whether the text is "host:port" with an IP address or DNS name, and fits LIMIT_ADDRESS. */
bool address_is_valid(const char *text);
/* Whether the text is "host:port" with a loopback IP address. */
bool address_is_loopback(const char *text);
/* Copies "host:port", or adds `port` to a lone host. Returns whether the result is valid. */
bool address_with_port(const char *text, unsigned port, char *out, size_t size);

#endif
