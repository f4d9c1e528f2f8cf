# Two images, built from the root of a checkout: `runnel` is a node, and `bitcoind` gives it a chain.
#
#   docker build --file docker/Dockerfile --target runnel --tag runnel .
#
# BASE can be any image of Debian with apt, and with node and npm on the PATH.
ARG BASE=docker.io/library/node:26-trixie-slim

FROM ${BASE} AS system
# Volumes keep the number of their owner, so it must not change. Both images have the same user, since only the owner of
# bitcoind's cookie can read it.
RUN groupadd --gid 9735 runnel && useradd --uid 9735 --gid runnel --home-dir /var/lib/runnel --no-create-home runnel


FROM system AS bitcoind-files
RUN apt-get update && apt-get install --yes --no-install-recommends gpgv
COPY scripts/install-bitcoind scripts/debian-package.sh /opt/scripts/
RUN /opt/scripts/install-bitcoind


FROM system AS bitcoind
COPY --from=bitcoind-files /opt/.bitcoind /opt/bitcoind
COPY docker/bitcoin-cli /usr/local/bin/
RUN install --directory --owner=runnel --group=runnel --mode=700 /var/lib/bitcoind
USER runnel
VOLUME /var/lib/bitcoind
ENTRYPOINT ["/opt/bitcoind/bin/bitcoind", "-datadir=/var/lib/bitcoind", "-printtoconsole", "-nodebuglogfile", \
  "-rpcport=8332", "-rpccookiefile=/var/lib/bitcoind/cookie"]
HEALTHCHECK --interval=5s --timeout=10s --start-period=10m CMD ["bitcoin-cli", "getblockchaininfo"]


FROM system AS runnel-files
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts
COPY . .
# The package has what runs; the lock file beside it gives the same versions of the dependencies as in the checkout.
RUN npm pack && mkdir /opt/runnel && tar --extract --file runnel-node-*.tgz --strip-components=1 --directory /opt/runnel
WORKDIR /opt/runnel
RUN cp /build/package-lock.json /build/.npmrc . \
  && npm ci --omit=dev --ignore-scripts \
  && chmod +x dist/programs/runnel*.js


FROM system AS runnel
COPY --from=runnel-files /opt/runnel /opt/runnel
RUN ln -s /opt/runnel/dist/programs/runneld.js /usr/local/bin/runneld \
  && ln -s /opt/runnel/dist/programs/runnel.js /usr/local/bin/runnel \
  && install --directory --owner=runnel --group=runnel --mode=700 /var/lib/runnel
ENV RUNNEL_DIR=/var/lib/runnel
USER runnel
WORKDIR /var/lib/runnel
VOLUME /var/lib/runnel
EXPOSE 9735 9736
STOPSIGNAL SIGTERM
ENTRYPOINT ["runneld"]
HEALTHCHECK --interval=30s --timeout=20s --start-period=2m CMD ["runnel", "getinfo"]
