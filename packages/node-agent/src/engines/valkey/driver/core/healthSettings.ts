/** The settings that the diagnosis asks a server for. */
import { fieldsOf, textOf } from "./replies.ts"

/** They decide when a server refuses writes or drops a peer. */
export const healthSettings = [
  "client-output-buffer-limit",
  "cluster-allow-reads-when-down",
  "cluster-announce-hostname",
  "cluster-node-timeout",
  "cluster-preferred-endpoint-type",
  "min-replicas-to-write",
  "save",
  "stop-writes-on-bgsave-error",
  "tls-cluster",
  "tls-replication"
]

const secrets = ["masterauth", "masteruser", "requirepass"]

/** They matter only after a failover or a restart, so agents at rest don't ask for them. */
export const failoverSettings = [
  "appenddirname",
  "appendfilename",
  "cluster-databases",
  "cluster-require-full-coverage",
  "dbfilename",
  "dir",
  "notify-keyspace-events",
  "proto-max-bulk-len",
  ...secrets
]

/** Reads the answer of `CONFIG GET`. Credentials become "set" or "unset". */
export const readHealthSettings = (reply: unknown): Readonly<Record<string, string>> =>
  Object.fromEntries(
    [...fieldsOf(reply)].map(([name, value]) => [
      name,
      secrets.includes(name) ? presenceOf(textOf(value)) : textOf(value)
    ])
  )

const presenceOf = (secret: string): string => (secret === "" ? "unset" : "set")
