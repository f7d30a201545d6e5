# SPDX-License-Identifier: MIT
# stint top, the live screen.
target_sources(stint-cli PRIVATE
  cmd_top.c
  top_change.c
  top_frame.c
  top_look.c
  top_model.c
  top_panes.c
  top_view.c)
if(ncursesw_FOUND)
  target_sources(stint-cli PRIVATE top_curses.c top_screen.c)
endif()
