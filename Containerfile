# Build it in a folder that has only this file and the mupib-VERSION.tgz of `npm pack`. See docs/operating/containers.md.
# `--build-arg BASE=…` names another image with glibc, Node 26.14 or later, and npm.
ARG BASE=node:26-slim
FROM ${BASE}
COPY mupib-*.tgz /opt/mupib.tgz
RUN npm install --global --prefix /usr/local /opt/mupib.tgz && rm -rf ~/.npm \
 && install -d /mupib/config /mupib/secret && install -d -o 10001 -g 10001 -m 0700 /mupib/data
USER 10001:10001
WORKDIR /mupib/config
# Node takes these heap flags only on its command line.
ENTRYPOINT ["node", "--min-semi-space-size=16", "--max-semi-space-size=16", "--single-threaded-gc", "--no-memory-reducer", "/usr/local/bin/mupib"]
