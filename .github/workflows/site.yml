# SPDX-License-Identifier: MIT
# Publishes the manual on GitHub Pages. Start it by hand, once Pages is set up for Actions.
name: Site

on: workflow_dispatch

permissions:
  contents: read
  id-token: write
  pages: write

concurrency: site

jobs:
  publish:
    runs-on: ubuntu-latest
    environment:
      name: github-pages
      url: ${{ steps.publish.outputs.page_url }}
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-python@v6
        with:
          python-version: '3.15'
      - run: tools/site
      - uses: actions/upload-pages-artifact@v4
        with:
          path: build/site
      - id: publish
        uses: actions/deploy-pages@v4
