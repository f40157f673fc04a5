/** What `decommission` stores about a Valkey Cluster. Agents of different releases read it: add only optional fields. */
import { Schema } from "effect"

/** The Valkey servers that leave. */
export const ValkeyIntent = Schema.Struct({
  servers: Schema.Array(Schema.String),
  isWholeShard: Schema.Boolean,
  /** Of a whole shard: the operator must stop these servers when the cluster no longer lists them. */
  addresses: Schema.optionalKey(Schema.Array(Schema.String)),
  /** Addresses of some servers that stay. */
  seeds: Schema.Array(Schema.String)
})
/** The Valkey servers that leave. */
export type ValkeyIntent = typeof ValkeyIntent.Type
