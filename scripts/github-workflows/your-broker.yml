name: performance gate

on:
  pull_request:
    types: [opened, synchronize, reopened, labeled]
  push:
    branches: [main]

permissions:
  contents: read
  pull-requests: write

concurrency:
  # Any other label has a group of its own, so that it cancels no run that accepts.
  group: >-
    performance-gate-${{ github.event.pull_request.number || github.sha }}
    ${{ github.event.label.name != 'accept-regression' && github.event.label.name || '' }}
  cancel-in-progress: true

jobs:
  gate:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: OWNER/felix/scripts/gate-action@main
        with:
          build: make server
          serve: ./server --port {port}
          system: nats
          accept-label: accept-regression
