/** What the operator does, with the program's own commands. Each step begins at rest, and ends with every machine on. */
import { setTimeout as pause } from "node:timers/promises"

import { longestGap } from "../../harness/latencies.ts"
import { nodeOf } from "../core/brokenPromises.ts"
import type { HistoryKind, Plan, Step, stepKinds } from "./core/planSteps.ts"
import { type Fleet, type Group, itemOf } from "./Fleet.ts"
import { historySteps } from "./history.ts"
import type { Machine } from "./Machine.ts"

type Run = (fleet: Fleet, step: Step, plan: Plan) => Promise<void>

/** Enough for an agent that has returned to start its old replicas, and to send clients there. */
const temptationMs = 4000

const groupOf = (fleet: Fleet, choice: number): Group => itemOf([...fleet.groups.values()], choice)

/** Resolves once the group has a client. */
export const createGroup = async (fleet: Fleet, name: string, choice: number): Promise<Group> =>
  fleet.adopt(name, await fleet.command(fleet.site.createCommand(name), choice))

/** Gives the command during the step's fault, and records which replicas it ends. */
const end = async (
  fleet: Fleet,
  { group, id }: { readonly group: string; readonly id: string },
  { choice, fault }: Step,
  line: string
) => {
  const urls = [...fleet.seen.values()].flatMap((replica) => (replica.group === group ? replica.url : []))
  fleet.watched.add(group)
  const fromMs = fleet.timeline.now()
  const command = async () => {
    const at = await fleet.command(line, choice)
    fleet.endings.push({ group, id, urls, fromMs, confirmed: { node: at.id, atMs: fleet.timeline.now() } })
    return at
  }
  const [at] = await Promise.all([command(), fleet.strike(fault)])
  return at
}

const idOf = async (fleet: Fleet, { name }: Group): Promise<string> =>
  (await fleet.direction(itemOf(fleet.machines, 0), name)).id ?? ""

const bringBack = async (fleet: Fleet, machines: ReadonlyArray<Machine>): Promise<void> => {
  fleet.timeline.note(`${machines.map(({ id }) => id).join(" and ")} return`)
  await Promise.all(machines.map((machine) => fleet.start(machine)))
  await pause(temptationMs)
}

const create: Run = async (fleet, { choice, fault }) => {
  await Promise.all([createGroup(fleet, `t${fleet.groups.size + 1}`, choice), fleet.strike(fault)])
}

const resize = async (fleet: Fleet, group: Group, replicas: number, { choice, fault }: Step): Promise<void> => {
  group.wanted = replicas
  await Promise.all([fleet.command(`group set ${group.name} --replicas ${replicas}`, choice), fleet.strike(fault)])
}

const grow: Run = (fleet, step) => resize(fleet, groupOf(fleet, step.choice), 4 + (step.choice % 2), step)

const shrink: Run = (fleet, step) =>
  resize(fleet, [...fleet.groups.values()].find(({ wanted }) => wanted > 3) ?? groupOf(fleet, step.choice), 3, step)

/** One of the group's machines is down, and returns only after a new group has taken the name. */
const deleteGroup: Run = async (fleet, step) => {
  const group = groupOf(fleet, step.choice)
  const { name, tenant } = group
  const id = await idOf(fleet, group)
  const absent = fleet.machineOf(itemOf(tenant.voters, step.choice).name)
  await fleet.release(group)
  await fleet.powerOff(absent)
  await end(fleet, { group: name, id }, step, `group delete ${name} --yes`)
  await fleet.until(
    `the deletion of ${name} left a process`,
    async () => fleet.running.find((replica) => replica.group === name)?.name
  )
  await createGroup(fleet, name, step.choice)
  await bringBack(fleet, [absent])
}

/**
 * Two of a group's machines are lost, and the survivor lacks the last writes. They return together, so the old replicas
 * are a majority again.
 */
const recover: Run = async (fleet, step) => {
  const ways = [...fleet.groups.values()].flatMap((group) =>
    group.tenant.voters.map((survivor, _, all) => ({
      group,
      survivor,
      lost: all.filter((other) => other !== survivor).map(({ name }) => fleet.machineOf(name))
    }))
  )
  // The agents keep their own majority.
  const electors = await fleet.currentVoters()
  const possible = ways.filter(({ lost }) => lost.filter(({ id }) => electors.includes(id)).length < 2)
  const { group, lost, survivor } = itemOf(possible, step.choice)
  const id = await idOf(fleet, group)
  group.tenant.avoid(survivor.name)
  const repair = fleet.cut(fleet.machineOf(survivor.name))
  await pause(1000)
  await Promise.all(lost.map((machine) => fleet.powerOff(machine)))
  repair()
  const held = await fleet.engine.read(survivor.url)
  const at = await end(
    fleet,
    { group: group.name, id },
    step,
    `group recover ${group.name} --from ${nodeOf(survivor.name)} --yes`
  )
  const voters = await fleet.eventually(`${group.name} has no endpoint`, () => fleet.replicasOf(group.name, at))
  group.tenant.beginAgain(voters, held)
  await fleet.until(`${group.name} did not grow again`, async () =>
    group.tenant.voters.length >= 3 ? undefined : `it has ${group.tenant.voters.length} voters`
  )
  await bringBack(fleet, lost)
}

/** All agents are killed at once, and start again three seconds later. */
const restartAgents: Run = async (fleet) => {
  const tenants = [...fleet.groups.values()].map(({ tenant }) => tenant)
  const processes = () => fleet.running.map(({ group, name, pid }) => `${name} of ${group} (process ${pid})`)
  const writes = () => tenants.reduce((sum, { acknowledgedMs }) => sum + acknowledgedMs.length, 0)
  // A write that an earlier fault has caught takes up to 5 s to fail.
  await pause(5000)
  for (const { failures } of tenants) failures.length = 0
  const before = processes()
  const writesBefore = writes()
  await Promise.all(fleet.machines.map((machine) => machine.crashAgent()))
  await pause(3000)
  await bringBack(fleet, fleet.machines)
  await fleet.settle()
  const failures = tenants.flatMap((tenant) => tenant.failures)
  fleet.restarts.push({ before, after: processes(), writes: writes() - writesBefore, failures })
}

const fill = async (fleet: Fleet, { name, tenant }: Group, megabytes: number): Promise<void> => {
  for (let serial = 0; serial < megabytes; serial++)
    await fleet.eventually(`${name} took no large write`, () =>
      fleet.site.writeMegabyte(itemOf(tenant.voters, 0).url, serial)
    )
  await fleet.settle()
}

const timesSince = (startMs: number, { timeline }: Fleet, { tenant }: Group) => {
  const endMs = timeline.now()
  return { ms: endMs - startMs, longestPauseMs: longestGap(tenant.acknowledgedMs, startMs, endMs) }
}

/** More than the gain at which a defragmentation begins. */
const wastedMegabytes = 220

/**
 * For etcd. A tenant overwrites one key many times, and compacts its history. Every voter's database must then shrink
 * by itself.
 */
const defragment: Run = async (fleet, { choice }, { megabytes }) => {
  const group = groupOf(fleet, choice)
  const { site } = fleet
  const { voters } = group.tenant
  const { url } = itemOf(voters, 0)
  const statusOf = (at: string) =>
    site.askEngine<{ dbSize: string; header: { revision: string } }>(`${at}/v3/maintenance/status`, {})
  for (let count = 0; count < wastedMegabytes; count++)
    await fleet.eventually(`${group.name} took no large write`, () => site.writeMegabyte(url, -1))
  await fill(fleet, group, megabytes)
  await site.askEngine(`${url}/v3/kv/compaction`, {
    revision: (await statusOf(url)).header.revision,
    physical: true
  })
  const startMs = fleet.timeline.now()
  for (const voter of voters)
    await fleet.until(`${voter.name} was not defragmented`, async () => {
      const size = Number((await statusOf(voter.url)).dbSize) / 1e6
      return size < megabytes + wastedMegabytes / 2 ? undefined : `it has ${size} MB`
    })
  fleet.largeMoves.push({ megabytes, verb: "defragmented", ...timesSince(startMs, fleet, group) })
}

/** Fills a group, and drains the machine of its leader. */
const move: Run = async (fleet, { choice }, { megabytes }) => {
  const group = groupOf(fleet, choice)
  const { name } = group
  await fill(fleet, group, megabytes)
  const { node: leaderNode } = await fleet.eventually(`${name} has no leader`, async () => {
    type Answer = { endpoints: Array<{ node: string; isLeader: boolean }> }
    const { url } = itemOf(fleet.machines, choice)
    const { endpoints } = await fleet.site.askAgent<Answer>(`${url}/v1/groups/${name}/endpoints`)
    return endpoints.find(({ isLeader }) => isLeader) ?? Promise.reject(new Error("no endpoint leads"))
  })
  const startMs = fleet.timeline.now()
  await fleet.command(`drain ${leaderNode}`, choice)
  await fleet.until(`${name} did not leave ${leaderNode}`, async () => fleet.machineOf(leaderNode).replicas[0]?.name)
  await fleet.settle()
  fleet.largeMoves.push({ megabytes, verb: "moved", ...timesSince(startMs, fleet, group) })
  await fleet.command(`undrain ${leaderNode}`, choice)
}

/** By kind. */
export const steps: Record<(typeof stepKinds)[number] | HistoryKind, Run> = {
  ...historySteps,
  create,
  grow,
  shrink,
  delete: deleteGroup,
  recover,
  restartAgents,
  move,
  defragment
}
