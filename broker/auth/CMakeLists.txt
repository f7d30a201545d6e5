# SPDX-License-Identifier: MIT
# Decides who may do what.
target_sources(stinthttp PRIVATE
  auth.c
  gate.c
  own_token.c
  rate.c
  secret.c
  session.c
  verify.c)
