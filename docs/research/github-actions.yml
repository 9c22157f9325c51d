# A workflow of GitHub Actions for a project that depends on mupib. Four jobs share the seeds of my.yaml, and a fifth
# merges their results.
on: push
jobs:
  shard:
    runs-on: ubuntu-latest
    container: node:26
    strategy: { fail-fast: false, matrix: { i: [1, 2, 3, 4] } }
    steps:
      - uses: actions/checkout@v7
      - run: npm ci && npx mupib experiment run my.yaml --seeds 1000 --shard ${{ matrix.i }}/4 --out out
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: "shard-${{ matrix.i }}", path: out }
  report:
    needs: shard
    if: always()
    runs-on: ubuntu-latest
    container: node:26
    steps:
      - uses: actions/checkout@v7
      - uses: actions/download-artifact@v8
      - run: npm ci && npx mupib experiment run my.yaml --seeds 1000 --merge shard-* --out out --junit out/junit.xml
      - uses: actions/upload-artifact@v7
        if: always()
        with: { name: report, path: out }
