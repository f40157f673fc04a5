/**
 * The drivers of the simulated engine. They share with the real ones all that needs no request: the judgement of a
 * reading, and the commands.
 */
import {
  type ChangeOutcome,
  ConsensusError,
  type ConsensusGroups,
  EngineReading,
  type GroupMember,
  GroupMembers,
  type GroupStatus,
  type MemberChange,
  type MembersReading,
  type Newcomer,
  Unavailable,
  Unsupported
} from "@coterie/election"
import { replicaCommand as etcdCommand } from "@coterie/election/-/src/engines/etcd/core/replicaCommand.ts"
import { isAheadOfLeader, membersOver } from "@coterie/election/-/src/engines/members/MembersDriver.ts"
import { inspectGroups } from "@coterie/election/-/src/engines/raft/inspectGroups.ts"
import { replicaCommand as rqliteCommand } from "@coterie/election/-/src/engines/rqlite/core/replicaCommand.ts"
import { defineEngine } from "@coterie/node-agent/compose"
import { Effect, Layer, Struct } from "effect"

/** A group, and the replica through which an agent reads it. */
export interface LocalGroup {
  readonly name: string
  readonly url: string
}

/** What a member says about itself. */
export interface SeenMember extends Pick<
  GroupMember,
  "answers" | "clientAddress" | "id" | "isVoter" | "name" | "peerAddress"
> {
  /** It names the same leader and voters as the leader does. */
  readonly agrees: boolean
  readonly applied: number
  readonly command: ReadonlyArray<string>
}

/** A cluster at its leader. `end` is the end of the leader's log. */
interface SeenCluster {
  readonly reading: Pick<MembersReading, "joinsAs" | "leader" | "self">
  readonly members: ReadonlyArray<SeenMember>
  readonly end: number
  readonly send: (change: MemberChange) => Promise<ChangeOutcome>
  /** Whether a process responds at this peer address. */
  readonly isOpen: (address: string) => boolean
  /** Tells the checker that a replica is to join this cluster. */
  readonly onStart: (name: string) => void
}

/** The engine, through the replicas on one machine. Each function throws if the replica cannot respond. */
export interface LocalEngine {
  readonly status: (group: LocalGroup) => GroupStatus
  readonly read: (group: LocalGroup) => Promise<SeenCluster>
  readonly inspect: (group: LocalGroup, readsData: boolean) => EngineReading
}

type LocalGroups = () => ReadonlyArray<LocalGroup>

/** The kind of engine. */
export const modelEngine = (engine: LocalEngine): ReturnType<typeof defineEngine<{}>> =>
  defineEngine({
    keys: {},
    open: (_, __, { localGroups = () => [] }) => Effect.succeed({ groups: groupsOf(engine, localGroups) }),
    members: (_, __, { localGroups = () => [] } = {}) => Layer.sync(GroupMembers, () => membersOf(engine, localGroups))
  })

const unavailable = (cause: unknown) => new Unavailable({ detail: String(cause) })

const unsupported = (operation: ConsensusError["operation"]) => (group: string) =>
  Effect.fail(new ConsensusError({ group, operation, reason: new Unsupported({ detail: "not simulated" }) }))

const find = (localGroups: LocalGroups, group: string): LocalGroup => {
  const found = localGroups().find(({ name }) => name === group)
  if (found === undefined) throw new Error("no replica of it runs here")
  return found
}

const namesOf = (localGroups: LocalGroups) => Effect.sync(() => localGroups().map(({ name }) => name))

const groupsOf = ({ inspect, status }: LocalEngine, localGroups: LocalGroups): ConsensusGroups["Service"] => ({
  engine: "simulated",
  capabilities: { targeted: true, waits: true, ownRtt: "none", term: true },
  list: namesOf(localGroups),
  status: (group) =>
    Effect.try({
      try: () => status(find(localGroups, group)),
      catch: (cause) => new ConsensusError({ group, operation: "status", reason: unavailable(cause) })
    }),
  inspect: (options) =>
    Effect.suspend(() => {
      const survey = (group: LocalGroup) => () =>
        Effect.try({ try: () => inspect(group, options.readsData === true), catch: unavailable })
      return inspectGroups<EngineReading>(
        { name: "simulated", Survey: EngineReading, judge: (_, reading) => reading },
        new Map(localGroups().map((group) => [group.name, survey(group)])),
        options
      )
    }),
  // The model's followers are at most a tick behind, so a backup need not wait for them.
  confirmed: () => Effect.succeed(0),
  readable: () => Effect.succeed({ position: 0, run: "", lastChange: undefined, survivesRestarts: true }),
  reachability: unsupported("reachability"),
  probe: unsupported("probe"),
  transferLeadership: unsupported("transfer")
})

const membersOf = ({ read }: LocalEngine, localGroups: LocalGroups): GroupMembers["Service"] =>
  membersOver({
    engine: "simulated",
    list: namesOf(localGroups),
    observe: Effect.fnUntraced(function* (group) {
      const seen = yield* Effect.tryPromise({
        try: async () => read(find(localGroups, group)),
        catch: unavailable
      })
      const { end, members, onStart, reading, send } = seen
      return {
        reading,
        members: yield* Effect.forEach(members, (member) => observed(member, end)),
        confirmedBy: members.filter(({ agrees }) => agrees).map(({ id }) => id),
        send: (change: MemberChange) => Effect.promise(() => send(change)),
        startCommand: () => ({ command: [], notes: [] }),
        replicaCommand: (newcomer: Newcomer, role: "learner" | "voter") =>
          Effect.sync(() => {
            onStart(newcomer.name)
            return commandFor(newcomer, role, seen)
          }),
        ...(reading.joinsAs === "voter" && {
          isOpen: ({ peerAddress }: Newcomer) => Effect.sync(() => seen.isOpen(peerAddress))
        })
      }
    })
  })

const observed = (member: SeenMember, end: number) =>
  Effect.map(isAheadOfLeader(member.applied, end, Effect.succeed(end)), (isAhead) => ({
    ...Struct.omit(member, ["agrees", "applied", "command"]),
    isAhead,
    isCaughtUp: member.agrees && member.applied >= end && !isAhead
  }))

const urls = ({ clientAddress, name, peerAddress }: Newcomer) => ({
  name,
  peerUrls: [`http://${peerAddress}`],
  clientUrls: [`http://${clientAddress}`]
})

const commandFor = (newcomer: Newcomer, role: "learner" | "voter", { members, reading }: SeenCluster) => {
  const running = members.filter(({ answers }) => answers)
  const voters = running
    .filter(({ isVoter, name }) => isVoter && name !== newcomer.name)
    .map((voter) => Object.assign(urls(voter), { id: voter.id, cmdline: voter.command }))
  const { clientAddress, name, peerAddress } = newcomer
  const joiner = { name, peerUrl: `http://${peerAddress}`, clientUrl: `http://${clientAddress}` }
  const seeds = running.map((member) => member.peerAddress)
  return reading.joinsAs === "voter"
    ? rqliteCommand(seeds, newcomer, voters, role)
    : etcdCommand(members.map(urls), joiner, voters)
}
