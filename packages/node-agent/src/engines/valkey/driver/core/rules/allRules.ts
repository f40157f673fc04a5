/** The list of rules. Findings of one level are shown in this order. */
import type { Rule } from "@coterie/election/rules"

import type { ClusterFacts } from "../facts/ClusterFacts.ts"
import type { ServerFacts } from "../facts/serverFacts.ts"
import { addressRules } from "./addresses.ts"
import { busRules } from "./bus.ts"
import { clientRules } from "./clients.ts"
import { failoverRules } from "./failover.ts"
import { layoutRules } from "./layout.ts"
import { likenessRules } from "./likeness.ts"
import { memoryRules } from "./memory.ts"
import { noOffsets } from "./noOffsets.ts"
import { openSlots } from "./openSlots.ts"
import { failsPeers } from "./peerFailures.ts"
import { persistenceRules } from "./persistence.ts"
import { replicationRules } from "./replication.ts"
import { sharedFiles } from "./sharedFiles.ts"
import { slotOwnerRules } from "./slotOwners.ts"
import { unownedSlotRules } from "./unownedSlots.ts"

/** They hold for any Valkey or Redis: their facts know nothing of slots or the cluster bus. */
export const serverRules: ReadonlyArray<Rule<ServerFacts>> = [
  ...memoryRules,
  ...persistenceRules,
  ...clientRules,
  noOffsets,
  ...replicationRules,
  ...likenessRules
]

/** The rules for a Valkey or Redis Cluster. */
export const clusterRules: ReadonlyArray<Rule<ClusterFacts>> = [
  ...addressRules,
  ...failoverRules,
  ...serverRules,
  failsPeers,
  sharedFiles,
  ...layoutRules,
  ...busRules,
  ...unownedSlotRules,
  ...slotOwnerRules,
  openSlots
]
