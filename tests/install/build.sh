#!/usr/bin/env bash
# SPDX-License-Identifier: MIT
# Builds the packages of pip and npm, once for all tests that install them. It leaves
# them in dist/ beside the program, and a git repository of their source in
# dist/work/checkout.
. "$(dirname "$0")/lib.sh"

checkout=$tmp/checkout
rm -rf "$dist"/stint* "$dist/work/checkout"
mkdir -p "$checkout" "$dist/work"
tar c -C "$root" --exclude=./.git --exclude='./build*' --exclude=./dist \
    --exclude=./.venv --exclude=./tests --exclude=node_modules . |
    tar x -C "$checkout"
quietly git -C "$checkout" init
quietly git -C "$checkout" add .
quietly git -C "$checkout" -c user.name=test -c user.email=test@localhost commit -m all
quietly git clone --bare "$checkout" "$dist/work/checkout"

builds_share
quietly "$checkout/deploy/dist" all "$dist"
packages_find
ok "deploy/dist builds the packages"
passed
