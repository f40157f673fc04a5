# From the root of the repository:
#
#   docker build --file deploy/Dockerfile --tag coterie:local .
#   docker build --file deploy/Dockerfile --target tenants --tag tenants:local .

FROM node:26-slim AS packed
WORKDIR /source
COPY . .
RUN npm ci && npm run build -- --exclude '@coterie/tools-*'
RUN mkdir /packed && npm pack --include-workspace-root --workspace packages --pack-destination /packed

# examples/tenants.ts, as a pattern for a program of your own.
FROM node:26-slim AS tenants
WORKDIR /app
COPY --from=packed /packed/coterie-membership-*.tgz /packed/coterie-election-*.tgz /packed/coterie-rebalancer-*.tgz ./
# No cache of npm stays in the image.
ARG npm_config_cache=/app/.npm
ARG NODE_DISABLE_COMPILE_CACHE=1
RUN npm init --yes && npm pkg set type=module && npm install --ignore-scripts ./*.tgz effect@4 pino@10 zod@4 && rm -rf .npm
COPY examples/tenants.ts ./
USER 1000:1000
# Without a shell or npm in between, so that the program gets SIGTERM.
ENTRYPOINT ["node", "/app/tenants.ts"]

# The agent and the command line.
FROM node:26-slim AS agent
WORKDIR /app
COPY --from=packed /packed/coterie-[0-9]*.tgz ./
ARG npm_config_cache=/app/.npm
ARG NODE_DISABLE_COMPILE_CACHE=1
RUN npm init --yes && npm install --ignore-scripts ./*.tgz && rm -rf .npm
ENV PATH=/app/node_modules/.bin:$PATH
ENV XDG_CACHE_HOME=/tmp
USER 1000:1000
ENTRYPOINT ["coterie"]
CMD ["agent"]
