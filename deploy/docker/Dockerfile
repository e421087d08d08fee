# From the root of a clone: docker build -f deploy/docker/Dockerfile -t destiny .
ARG NODE_VERSION=26

# The full image has the C compiler for the native cryptography.
FROM node:${NODE_VERSION}-bookworm AS build
WORKDIR /source
COPY . .
RUN npm ci --no-audit --no-fund && npm pack
WORKDIR /app
RUN echo '{ "private": true, "type": "module" }' > package.json && npm install --no-audit --no-fund /source/destiny-*.tgz

FROM node:${NODE_VERSION}-bookworm-slim
# A replica that is stuck ends itself with a signal, which process 1 cannot do. So an init is process 1.
RUN apt-get update && apt-get install -y --no-install-recommends tini && rm -rf /var/lib/apt/lists/*
# A service that is copied to /app finds the package there.
COPY --from=build /app /app
ENV PATH=/app/node_modules/.bin:$PATH
WORKDIR /app
USER 1000:1000
# Mesh, clients, HTTP gateway, status.
EXPOSE 7100 7101 7102 7103
ENTRYPOINT ["tini", "--", "destiny"]
CMD ["start", "--config", "/var/lib/destiny/replica"]
