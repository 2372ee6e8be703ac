name: check
on: [push, pull_request]
jobs:
  check:
    runs-on: ubuntu-latest
    container:
      image: debian:12
      options: --init # reaps the nodes of stopped clusters
    steps:
      - run: apt-get update && apt-get install -y git make
      - uses: actions/checkout@v4
      - run: make quickstart
      - run: make check
      - run: make lint
