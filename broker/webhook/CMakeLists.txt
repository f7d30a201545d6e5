# SPDX-License-Identifier: MIT
# Webhooks and alerts.
target_sources(stinthttp PRIVATE
  alerts.c
  alerts_away.c
  alerts_troubles.c
  webhook.c
  webhook_config.c
  webhook_page.c
  webhook_send.c
  webhook_sign.c)
