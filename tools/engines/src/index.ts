/** Real engines for tests and trials: find them, start them in a scope, hurt them, gate suites on them. */
export { assertLinearCost } from "./assertLinearCost.ts"
export { type EngineName, type EngineProgram, engineNames, engines } from "./Engine.ts"
export { EngineMissing, type EngineStartError, EngineStartFailed } from "./EngineError.ts"
export { type EngineNode } from "./EngineNode.ts"
export { EngineProcess } from "./EngineProcess.ts"
export { freePorts, portMax, portMin } from "./freePorts.ts"
export { type HttpAnswer, httpAnswer, type HttpQuestion, type TlsFiles } from "./httpAnswer.ts"
export { type LaunchOptions } from "./launchCluster.ts"
export { listens } from "./listens.ts"
export { locate, locateCommand, locateCompanion, locateOther, type LocateWorld, version } from "./locate.ts"
export { locatePython, pythonPath } from "./locatePython.ts"
export { type NotYet, type PollOptions, PollTimeout, pollUntil } from "./pollUntil.ts"
export {
  type Capability,
  type Gate,
  missingFor,
  requireCapability,
  requireCommands,
  requireEngine,
  requirePsycopg,
  requireVersions,
  type VersionGate
} from "./requireEngine.ts"
export { hasOpenssl, selfSigned, selfSignedFor } from "./selfSigned.ts"
export { withoutStalls } from "./withoutStalls.ts"
export { withVirtualTime } from "./withVirtualTime.ts"
export {
  type EtcdCluster,
  type EtcdClusterOptions,
  type EtcdNode,
  type EtcdPlacement,
  startEtcdCluster
} from "./engine/etcd.ts"
export { startHaproxy } from "./engine/haproxy.ts"
export {
  type Kubernetes,
  type KubernetesAccount,
  type KubernetesOptions,
  requireKubernetes,
  startKubernetes
} from "./engine/kubernetes.ts"
export {
  type NatsCluster,
  type NatsClusterOptions,
  type NatsPlacement,
  type NatsUser,
  startNatsCluster
} from "./engine/nats.ts"
export { type PgBouncerOptions, startPgBouncer } from "./engine/pgbouncer.ts"
export { type Postgres, type PostgresOptions, startPostgres } from "./engine/postgres.ts"
export { type PrometheusOptions, startPrometheus } from "./engine/prometheus.ts"
export {
  type RedisPlacement,
  type RedisSetup,
  type RedisSetupOptions,
  type RedisTopology,
  startRedisSetup
} from "./engine/redisSetup.ts"
export {
  type RqliteCluster,
  type RqliteClusterOptions,
  type RqliteNode,
  type RqlitePlacement,
  type RqliteUser,
  startRqliteCluster
} from "./engine/rqlite.ts"
export {
  startRedis8Cluster,
  startRedisCluster,
  startValkeyCluster,
  type ValkeyCluster,
  type ValkeyClusterOptions
} from "./engine/valkey.ts"
export {
  type ChangingCluster,
  type ChangingEngine,
  type NewPlace,
  startChangingCluster
} from "./changing/ChangingCluster.ts"
export { startWriter, type WriteReport } from "./changing/startWriter.ts"

export { type Ask, askText, askWith } from "./client/Ask.ts"
export { clientOf, type EngineKind } from "./client/clientOf.ts"
export { type RaftClient } from "./client/EngineClient.ts"
export { type EtcdClient, etcdClient } from "./client/etcd.ts"
export { keptConnections } from "./client/keptConnections.ts"
export { type NatsRequest, natsRequest, natsThrough } from "./client/nats.ts"
export { type RedisSend, redisThrough } from "./client/redis.ts"
export { type RqliteClient, rqliteClient } from "./client/rqlite.ts"
