/** A node that has just started: a cluster of one until it joins or is joined. */
import { startDissemination } from "./dissemination/disseminationState.ts"
import { startHealth } from "./health/healthState.ts"
import { startIdentity } from "./identity/identityState.ts"
import { startJoining, startLeaving } from "./joining/joiningState.ts"
import type { PacketSizes } from "./messages.ts"
import type { SwimOptions } from "./options.ts"
import { startProbing } from "./probing/probingState.ts"
import { firstDue } from "./schedule.ts"
import type { SwimCounters, SwimState } from "./swimState.ts"
import { startSync } from "./sync/syncState.ts"
import type { MemberRecord } from "./table/memberRecord.ts"
import { makeMemberTable, putRecord } from "./table/memberTable.ts"
import { makeRoster, type Roster } from "./table/roster.ts"

/** What a node is started with. */
export interface SwimStart {
  readonly options: SwimOptions
  /** Its announcement: generation from a store or the wall clock, a fresh instance, incarnation 0. */
  readonly self: MemberRecord
  readonly sizes: PacketSizes
  /** Why a process may not be a member; admits all by default. */
  readonly admit?: (record: MemberRecord) => string | undefined
  /** Shared by the nodes of one process; its own by default. */
  readonly roster?: Roster
  /** Members taken for alive from the start, as from a snapshot: neither told on nor reported as joined. */
  readonly known?: ReadonlyArray<MemberRecord>
  readonly nowMillis: number
  readonly random: () => number
}

/** The state of a node that starts now; its loops begin at random moments of their first periods. */
export const startSwim = (start: SwimStart): SwimState => {
  const { nowMillis, options, random, self } = start
  const table = makeMemberTable(start.roster ?? makeRoster())
  for (const record of start.known ?? []) if (record.id !== self.id) putRecord(table, record)
  return {
    options,
    sizes: start.sizes,
    admit: start.admit ?? (() => undefined),
    counters: { ...noCounts },
    due: firstDue(options, nowMillis, random),
    phase: "member",
    self,
    selfSlot: putRecord(table, self),
    table,
    probing: startProbing(),
    health: startHealth(nowMillis),
    dissemination: startDissemination(random() * options.gossipIntervalMillis),
    sync: startSync(),
    joining: startJoining(),
    leaving: startLeaving(),
    identity: startIdentity(),
    seq: Math.floor(random() * 2 ** 32)
  }
}

const noCounts: SwimCounters = {
  probes: 0,
  probesFailed: 0,
  indirectProbes: 0,
  nacksMissing: 0,
  strayAnswers: 0,
  wrongTargets: 0,
  pingReqsRefused: 0,
  refutations: 0,
  echoes: 0,
  echoesSuppressed: 0,
  membersRejected: 0,
  membersRefusedFull: 0,
  protocolViolations: 0,
  ghostsEvicted: 0,
  tombstonesEvicted: 0,
  tombstonesExpired: 0,
  userEventsRefused: 0,
  userEventsRepeated: 0,
  itemsTooLarge: 0,
  syncsRefused: 0,
  syncsFailed: 0,
  stalls: 0,
  conflicts: 0,
  inboundIgnored: 0
}
