/** Any agent asks any node what its host can say about a tenant. */
import { PeerCall } from "@coterie/membership"
import { Schema } from "effect"

import { Names } from "./records.ts"
import { ReplicaUsage } from "./responses.ts"

export const TenantFacts = Schema.Struct({
  /** Undefined if the node lacks the profile. */
  profile: Schema.optional(
    Schema.Struct({
      verifiesClients: Schema.Boolean,
      seesOtherGroups: Schema.Boolean,
      namedFiles: Names,
      formerFiles: Schema.optional(Names)
    })
  ),
  replicas: Schema.Array(ReplicaUsage)
})
export type TenantFacts = typeof TenantFacts.Type

/** Replies with null if the host does not keep tenants apart. */
export const tenantCall = PeerCall.make({
  name: "replicas.tenant",
  request: Schema.Struct({ group: Schema.String, profile: Schema.String }),
  reply: Schema.NullOr(TenantFacts),
  error: Schema.String,
  timeout: "3 seconds",
  isSlow: true
})
