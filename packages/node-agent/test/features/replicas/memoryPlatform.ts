/**
 * Replicated groups and their hosts, in memory. The engine admits learners as etcd does, or lets members join as rqlite
 * does.
 */
import {
  ConsensusError,
  ConsensusGroups,
  GroupMembers,
  type MemberChange,
  MembersUnreadable,
  Unavailable,
  Unsupported
} from "@coterie/election"
import { ReplicaHost } from "@coterie/rebalancer"
import { Duration, Effect, Layer } from "effect"

import { defineEngine, defineFeature } from "../../../src/compose.ts"
import { groupOf } from "../../support/engineReadings.ts"

const addressesOf = (group: string, name: string) => ({
  group,
  name,
  url: `http://${name.replace(".", "-")}.${group.replace(":", "-")}:1`,
  peerAddress: `${name}.${group.replace(":", "-")}:2`
})

const noLeader = new Unavailable({ detail: "no leader" })

const unsupported = (group: string) =>
  Effect.fail(new ConsensusError({ group, operation: "probe", reason: new Unsupported({ detail: "test" }) }))

export const makeMemoryPlatform = (joinsAs: "learner" | "voter") => {
  /** By name, the cluster that new replicas join. An accident may leave replicas in another one. */
  const groups = new Map<string, { leader: string; term: number; voters: string[]; learners: string[] }>()
  const clusters = new WeakMap<object, ReturnType<typeof groups.get>>()
  const replicas: Array<ReturnType<typeof addressesOf> & { node: string; isRunning: boolean }> = []
  const state = {
    wanted: new Map<string, number>(),
    /** Nodes without power. */
    down: new Set<string>(),
    /** No learner catches up. */
    isCopying: false,
    cpu: 0,
    /** If set before the agents start, the engine has a diagnosis, which finds the members on these nodes damaged. */
    damaged: undefined as string[] | undefined,
    /** If set before the agents start, the hosts can suspend replicas, and add their names here. */
    suspended: undefined as string[] | undefined,
    /** The last entry that every replica has applied. */
    applied: undefined as number | undefined,
    /** What the diagnosis finds besides, by group. */
    findings: {} as Record<string, object>,
    /** If set, the engine copies these flags and leaves out these listeners. */
    launch: undefined as { flags?: object[]; listeners: string[] } | undefined,
    /** What the engine says when it is asked whether a new replica has opened its data. */
    isOpen: false,
    /** The flags that each local replica shows. */
    localFlags: [] as string[],
    /** The diagnosis finds that each learner differs in these settings. */
    differsIn: [] as string[],
    /** If set before the agents start, the hosts say that they supply the settings. */
    suppliesSettings: false,
    /**
     * If set before the agents start, the hosts can found groups. By node, their profiles; any other node has
     * `default`.
     */
    profiles: undefined as Record<string, string[]> | undefined,
    /** Whether the hosts of agents that start from now on have `founder.resume`. */
    canResume: true,
    /** By node, the index of the last entry in its replicas' logs. */
    lastIndex: {} as Record<string, number>,
    /** By node, what its agent has given to `allowStarts`. */
    mayStart: {} as Record<string, (spec: object) => boolean>,
    /** By node: methods that replace those of its host. */
    faults: {} as Record<string, object>,
    /** Every change of members and every call that changes a host. */
    log: [] as string[],
    /** If set, every reading of members fails for this reason. */
    readFailure: undefined as MembersUnreadable["reason"] | undefined,
    readings: 0,
    /** How often a replica was asked for its status. */
    statuses: 0,
    /** By group, the alarms that its status shows. */
    alarms: {} as Record<string, string[]>,
    afterList: (_node: string) => {},
    /** The groups for which an inspection accepted no earlier result. */
    inspectedAtOnce: new Set<string>()
  }
  const find = (group: string, name: string) => replicas.find((one) => one.group === group && one.name === name)
  const clusterOf = (replica) => clusters.get(replica) ?? groups.get(replica.group)
  const runs = (group: string, name: string, cluster?: object) => {
    const replica = find(group, name)
    const isRunning = replica?.isRunning === true && replica.hangs !== true && !state.down.has(replica.node)
    return isRunning && (cluster === undefined || clusterOf(replica) === cluster)
  }
  /** The group as the replica on this node sees it. */
  const seenFrom = (node: string, name: string) => {
    const self = replicas.findLast((one) => one.node === node && one.group === name && runs(name, one.name))?.name
    if (self === undefined) return undefined
    const group = clusterOf(find(name, self))
    const running = group.voters.filter((voter) => runs(name, voter, group))
    const isLed = running.length * 2 > group.voters.length && [...group.voters, ...group.learners].includes(self)
    if (isLed && !running.includes(group.leader)) Object.assign(group, { leader: running[0], term: group.term + 1 })
    return { group, self, leader: isLed ? group.leader : undefined }
  }
  const send = (name: string, group, change: MemberChange) => {
    const member = change._tag === "Admit" ? change.newcomer.name : change.member
    state.log.push(`${name}: ${change._tag} ${member}`)
    if (change._tag === "Admit") group.learners.push(member)
    if (change._tag === "TransferLeadership") Object.assign(group, { leader: member, term: group.term + 1 })
    if (change._tag === "Remove") group.voters = group.voters.filter((one) => one !== member)
    if (change._tag === "Promote") group.voters.push(member)
    if (change._tag === "Remove" || change._tag === "Promote")
      group.learners = group.learners.filter((one) => one !== member)
    return { _tag: "Accepted" } as const
  }
  const read = (node: string, name: string) => {
    state.readings += 1
    if (state.readFailure) return Effect.fail(new MembersUnreadable({ group: name, reason: state.readFailure }))
    const { group, leader, self } = seenFrom(node, name) ?? {}
    if (leader === undefined) return Effect.fail(new MembersUnreadable({ group: name, reason: noLeader }))
    const members = [...group.voters, ...group.learners].map((id) => ({
      id,
      name: id,
      peerAddress: addressesOf(name, id).peerAddress,
      clientAddress: "",
      isVoter: group.voters.includes(id),
      answers: runs(name, id, group),
      isCaughtUp: runs(name, id, group) && (group.voters.includes(id) || !state.isCopying),
      silentMillis: 60_000
    }))
    return Effect.succeed({
      reading: { group: name, self, leader, members, joinsAs },
      send: (change) => Effect.sync(() => send(name, group, change)),
      startCommand: (_, role) => ({ command: ["engine", role], notes: [] }),
      isOpen: () => Effect.succeed(state.isOpen),
      replicaCommand: state.launch && ((_, role) => Effect.succeed({ command: ["engine", role], ...state.launch }))
    })
  }
  const status = (node: string, name: string) => {
    state.statuses += 1
    if (replicas.some((one) => one.node === node && one.group === name && one.isRunning && one.timesOut))
      return Effect.never
    const { group, leader, self } = seenFrom(node, name) ?? {}
    if (group === undefined)
      return Effect.fail(new ConsensusError({ group: name, operation: "status", reason: noLeader }))
    const [voters, nonVoters] = [group.voters, group.learners].map((names) =>
      names.map((id) => ({ id, address: addressesOf(name, id).peerAddress }))
    )
    const { term } = group
    const alarms = state.alarms[name]
    return Effect.succeed({
      group: name,
      self,
      leader,
      term,
      voters,
      nonVoters,
      electing: false,
      alarms,
      applied: state.applied
    })
  }
  const inspect = (node: string, { groups: asked = [...groups.keys()], maxAge }) =>
    Effect.sync(() => {
      const read = asked.filter((name) => seenFrom(node, name) !== undefined)
      for (const name of read) if (!maxAge || Duration.isZero(maxAge(name))) state.inspectedAtOnce.add(name)
      const members = replicas.filter(({ group }) => read.includes(group))
      const damaged = members.filter((one) => state.damaged.includes(one.node)).map(({ name }) => name)
      const finding = {
        code: "memory.damaged",
        level: "problem",
        summary: "its data is damaged",
        impairs: "copy"
      }
      return {
        members: members.map(({ name, node: host, timesOut }) => ({
          name,
          host,
          silence: timesOut ? { cause: "timedOut", detail: "no response" } : undefined
        })),
        groups: read.map((name) => {
          const { leader, learners, voters } = groups.get(name)
          const group = groupOf(name, Object.fromEntries(voters.map((voter) => [voter, "current"])), {
            leader
          })
          for (const copy of group.copies)
            if (find(name, copy.member)?.failsReads) Object.assign(copy, { state: "cutOff", failsReads: true })
          const { differsIn } = state
          const more = learners.map((member) => ({ member, canLead: false, state: "current", differsIn }))
          return Object.assign(group, { copies: group.copies.concat(more) })
        }),
        findings: [
          ...(damaged.length === 0 ? [] : [{ ...finding, members: damaged }]),
          ...read.flatMap((name) => state.findings[name] ?? [])
        ],
        unchecked: state.unchecked ?? []
      }
    })
  const act = (verb: string, { group, name }) => {
    state.log.push(`${group}: ${verb} ${name}`)
    return find(group, name)
  }
  /**
   * These replicas form a cluster of their own, as after the loss of their data or a recovery by hand. Returns a
   * function that lets it grow.
   */
  const splitOff = (group: string, names: string[]) => {
    const cluster = { leader: names[0], term: 1, voters: [...names], learners: [] }
    for (const one of replicas) if (one.group === group) clusters.set(one, clusterOf(one))
    for (const name of names) {
      if (!find(group, name)) replicas.push({ ...addressesOf(group, name), node: name, isRunning: true })
      clusters.set(find(group, name), cluster)
    }
    return () => void groups.set(group, cluster)
  }
  /** By id. A copy becomes the cluster that new replicas join only once one of them gets its id. */
  const grow = new Map<string, () => void>()
  const found = async (replica, source) => {
    let data = source._tag === "survivor" ? `a copy of ${source.replica.name.split(".")[0]}` : ""
    for await (const chunk of source.bytes ?? []) data += Buffer.from(chunk).toString()
    if (source._tag === "backup" && !data.startsWith("backup")) throw new Error("the file is no backup")
    if (source._tag === "survivor") find(replica.group, source.replica.name).isRunning = false
    grow.set(find(replica.group, replica.name).spec.id, splitOff(replica.group, [replica.name]))
    if (source._tag !== "survivor") grow.get(find(replica.group, replica.name).spec.id)()
    act(`found with "${data.slice(0, 20)}" of ${data.length} bytes`, replica).isRunning = true
  }
  const tenants = {
    configure: async ({ group, name }, { clientCaPem, ...tenancy }) =>
      void Object.assign(find(group, name), {
        tenancy,
        clientCaPem,
        isOverLimit: false,
        ...(tenancy.isSuspended !== undefined && { isRunning: false })
      }),
    platformCas: async () => state.platformCas ?? "",
    describe: async (_, profile) => ({
      profile: {
        verifiesClients: profile !== "open",
        seesOtherGroups: profile === "unconfined",
        namedFiles: [],
        formerFiles: state.formerFiles
      },
      replicas: []
    })
  }
  const hostOf = (node: string): ReplicaHost["Service"] => {
    const sound = {
      wanted: async () => [...state.wanted].map(([group, count]) => ({ group, replicas: count })),
      list: async () => {
        const listed = replicas.filter((replica) => replica.node === node).map((one) => Object.assign({}, one))
        state.afterList(node)
        return listed
      },
      disk: async () => undefined,
      diskFaults: async () => ({ isHung: false, timesFull: 0 }),
      cpu: async () => state.cpu,
      found,
      prepare: async (group, name, spec) => {
        grow.get(spec?.id)?.()
        if (!act("prepare", { group, name }))
          replicas.push({ ...addressesOf(group, name), node, isRunning: false, ...(spec && { spec }) })
        return addressesOf(group, name)
      },
      start: async (replica, { role }) => {
        act(`start ${role}`, replica).isRunning = true
        const { learners, voters } = groups.get(replica.group)
        if (joinsAs === "voter" && ![...voters, ...learners].includes(replica.name))
          (role === "voter" ? voters : learners).push(replica.name)
      },
      restart: async (replica) => {
        const one = act("restart", replica)
        Object.assign(one, { hangs: one.keepsHanging, process: { ...one.process, id: `${one.process.id}+` } })
      },
      programs: async () => [],
      stop: async (replica) => void (act("stop", replica).isRunning = false),
      destroy: async (replica) => void replicas.splice(replicas.indexOf(act("destroy", replica)), 1)
    }
    const method = (name: string) => [name, (...given) => ({ ...sound, ...state.faults[node] })[name](...given)]
    const methods = Object.fromEntries(Object.keys(sound).map(method))
    const founder = state.profiles && {
      found: methods.found,
      programs: methods.programs,
      resume: state.canResume ? async (replica) => void (act("resume", replica).isRunning = true) : undefined,
      allowStarts: (mayStart) => void (state.mayStart[node] = mayStart),
      profiles: async () => state.profiles[node] ?? ["default"],
      lastEntry: async () => ({ term: 1, index: state.lastIndex[node] ?? 0 })
    }
    return {
      ...methods,
      founder,
      suspendWhileHung: state.suspended && (async (some) => void state.suspended.push(...some.map(({ name }) => name))),
      tenants: state.tenantHosts?.includes(node) === true ? tenants : undefined,
      backups: state.backups?.[node],
      forwarder: state.forwarders?.[node],
      suppliesSettings: state.suppliesSettings
    }
  }
  const featureFor = (node: string) => {
    const list = Effect.sync(() => [
      ...new Set(replicas.filter((one) => one.node === node && one.isRunning).map(({ group }) => group))
    ])
    const memory = defineEngine({
      keys: {},
      groups: () =>
        Layer.succeed(ConsensusGroups, {
          confirmed: () => Effect.succeed(1),
          readable: () => Effect.sync(() => ({ position: state.unapplied === node ? 0 : 1 })),
          engine: "memory",
          capabilities: { targeted: true, waits: true, ownRtt: "none", term: true },
          list,
          status: (group) => Effect.suspend(() => status(node, group)),
          inspect: state.damaged && ((options) => inspect(node, options)),
          reachability: unsupported,
          probe: unsupported,
          transferLeadership: unsupported
        }),
      members: () =>
        Layer.succeed(GroupMembers, {
          engine: "memory",
          list,
          localFlags: () => Effect.sync(() => state.localFlags),
          read: (group) => Effect.suspend(() => read(node, group))
        })
    })
    return defineFeature({
      name: "platform",
      engines: { memory },
      layer: () => Layer.succeed(ReplicaHost, hostOf(node))
    })
  }
  return {
    state,
    featureFor,
    hostOf,
    /** The replicas of all nodes. */
    replicas,
    /** Bootstraps a group, whose members are named as their nodes. */
    create: (group: string, nodes: string[]) => {
      groups.set(group, { leader: nodes[0], term: 1, voters: [...nodes], learners: [] })
      replicas.push(...nodes.map((node) => ({ ...addressesOf(group, node), node, isRunning: true })))
      state.wanted.set(group, 3)
    },
    splitOff,
    /** For each group, the nodes of its voters and then of any other replica, such as "n1 n2 n3 (n4)". */
    layout: () =>
      Object.fromEntries(
        [...groups].map(([group, { voters }]) => {
          const others = replicas.filter((one) => one.group === group && !voters.includes(one.name))
          const nodes = voters.map((name) => name.split(".")[0]).toSorted((one, other) => one.localeCompare(other))
          return [group, [...nodes, ...others.map(({ node }) => `(${node})`)].join(" ")]
        })
      ),
    /** The log, without the suffixes of names. */
    steps: () => state.log.map((line) => line.replace(/\.\w{8}$/, "'"))
  }
}
