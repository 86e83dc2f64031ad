/* SPDX-License-Identifier: Apache-2.0 */
/* Written by tests/vectors/fast_row.py. */
static const char known_password[] =
    "rk_0123456789ABCDEFxyzXYZm6c26";
static const char known_other_password[] =
    "rk_zyxwvutsrqponmlkjihgfe7vyEy";
static const char known_long_password[] =
    "rk_0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyzYuqC4";
static const char known_row[] =
    "08000f08010a01000700000000000000020202020202020202020202020202020202020202020202020202020202"
    "0202cf79bc9c170278fcdd34b7e44869ab534904000806ed3b5e3039fe631803a470392ec30c543e78604dd5d4bd"
    "54b537cf2f0c09bbbb827fe1dd45d4059fb82108";
