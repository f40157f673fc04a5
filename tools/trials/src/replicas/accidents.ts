/**
 * What goes wrong on a real platform, apart from deaths and cuts. Each accident begins at rest, and ends with every
 * node in service. The operator steps in only where the manual asks for it; the cluster must come to rest by itself
 * after all other accidents.
 */
import { randomBytes } from "node:crypto"
import { mkdirSync, rmSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { setTimeout as pause } from "node:timers/promises"

import type { Replica } from "@coterie/rebalancer"
import { EngineProcess } from "@coterie/tools-engines"

import { wantedVoters } from "./core/brokenPromises.ts"
import { type Accident, type AccidentKind, agentVoters, replaceAfterMs } from "./core/planSeed.ts"
import type { Trouble } from "./launcher.ts"
import type { Node } from "./Node.ts"
import { type Platform, Unsettled } from "./Platform.ts"
import type { Tenant } from "./Tenant.ts"

type Strike = (platform: Platform, choice: number) => Promise<void>

/** Enough for the coordinator to read a replica that has returned, and to do something wrong with it. */
const temptationMs = 6000

const itemOf = <A>(items: ReadonlyArray<A>, choice: number): A => items[choice % items.length] as A

const victimOf = (platform: Platform, choice: number) => {
  const tenant = itemOf(platform.tenants, choice)
  const replica = itemOf(tenant.voters, choice)
  platform.timeline.note(`  ${tenant.group}: it hits ${replica.name}`)
  return { tenant, replica, node: platform.nodeOf(replica) }
}

/** The group whose loss costs the agents the fewest of their own voters. The replicas on those come first. */
const expendableOf = (platform: Platform, choice: number) => {
  const votes = (replica: Replica) => Number(agentVoters.includes(platform.nodeOf(replica).id))
  const cost = ({ voters }: Tenant) => voters.filter(votes).length
  const least = Math.min(...platform.tenants.map(cost))
  const tenant = itemOf(
    platform.tenants.filter((one) => cost(one) === least),
    choice
  )
  return { tenant, voters: tenant.voters.toSorted((one, other) => votes(other) - votes(one)) }
}

const reboot = async (platform: Platform, node: Node, meanwhile: () => void): Promise<void> => {
  await platform.powerOff(node)
  meanwhile()
  await node.start()
}

/** The host forgets addresses that groups still list, and hands them out again. */
const replaceDisk = (platform: Platform, node: Node, replace: () => void): Promise<void> =>
  reboot(platform, node, () => {
    const before = node.disk.replicas
    replace()
    const isGone = ({ name, url }: Replica) => !node.disk.replicas.some((one) => one.name === name && one.url === url)
    for (const { group, name } of before.filter(isGone))
      platform.tenants.find((tenant) => tenant.group === group)?.lose(name)
  })

const returnOneByOne = async (platform: Platform, nodes: ReadonlyArray<Node>): Promise<void> => {
  for (const node of nodes) {
    platform.timeline.note(`${node.id} returns`)
    await node.start()
    await pause(temptationMs)
  }
}

/**
 * A replica returns with an empty directory. A second voter's node is still booting, so the real group has no majority
 * meanwhile.
 */
const emptied: Strike = async (platform, choice) => {
  const { node, replica, tenant } = victimOf(platform, choice)
  const late = platform.nodeOf(itemOf(tenant.voters, choice + 1))
  tenant.avoid(replica.name)
  await platform.powerOff(late)
  await reboot(platform, node, () => {
    for (const path of node.disk.find(replica, "*/")) rmSync(path, { recursive: true, maxRetries: 5 })
  })
  await pause(2 * replaceAfterMs)
  await returnOneByOne(platform, [late])
  await platform.discardKept()
}

/** A replica returns with a damaged file, and exits. Its host reports it as broken. */
const damaged: Strike = async (platform, choice) => {
  const { node, replica } = victimOf(platform, choice)
  await reboot(platform, node, () => {
    for (const path of node.disk.find(replica, platform.engine.vitalFile)) writeFileSync(path, randomBytes(40_000))
  })
}

/** A replica returns at another address. The operator has it rebuilt. */
const readdressed: Strike = async (platform, choice) => {
  const { node, replica, tenant } = victimOf(platform, choice)
  await reboot(platform, node, () => node.disk.readdress(replica))
  await pause(temptationMs)
  await platform.discard(tenant, replica.name)
  await platform.until(`${replica.name} of ${tenant.group} was not rebuilt`, async () =>
    node.disk.hasDataOf(replica) ? "its data is still there" : undefined
  )
}

/** A node returns with an empty disk. */
const reinstalled: Strike = (platform, choice) => {
  const { node } = victimOf(platform, choice)
  return replaceDisk(platform, node, () => node.disk.erase())
}

const imagedNode = (platform: Platform, choice: number): Node => platform.node(`n${(choice % 4) + 1}`)

/** A node returns as it was before the first move, with old replicas and an old state directory. */
const restored: Strike = async (platform, choice) => {
  const node = imagedNode(platform, choice)
  platform.timeline.note(`  it hits ${node.id}`)
  await replaceDisk(platform, node, () => node.disk.restoreImage())
  await pause(temptationMs)
  await platform.discardKept()
}

/** A node returns with its replicas, but without the agent's state directory. */
const stateLost: Strike = async (platform, choice) => {
  const { node } = victimOf(platform, choice)
  await reboot(platform, node, () => node.disk.loseState())
  await pause(temptationMs)
}

/**
 * All nodes of a group are down, and the platform creates it again on others. The operator accepts it once an old node
 * is back.
 */
const recreated: Strike = async (platform, choice) => {
  const { tenant, voters } = expendableOf(platform, choice)
  const old = voters.map((voter) => platform.nodeOf(voter))
  platform.node("n6")
  const others = platform.nodes.filter((node) => !old.includes(node)).slice(0, wantedVoters)
  await Promise.all(old.map((node) => platform.powerOff(node)))
  const names = others.map(({ id }) => `${id}.${randomBytes(4).toString("hex")}`)
  tenant.beginAgain(platform.install(tenant, names), [])
  await Promise.all(others.map((node) => node.crashAgent().then(() => node.start())))
  await returnOneByOne(platform, old.slice(0, 1))
  await platform.recover(tenant, itemOf(others, choice))
  await returnOneByOne(platform, old.slice(1))
  await platform.discardKept()
}

/** Makes a stopped replica the only member, with the engine's own means, and starts its node. */
const recoverByHand = async (platform: Platform, survivor: Replica): Promise<void> => {
  const node = platform.nodeOf(survivor)
  if (platform.site.engine === "etcd") {
    const command = node.disk.commandOf(survivor)
    node.disk.install(survivor, [...command, "--force-new-cluster"])
    await node.start()
    return node.disk.install(survivor, command)
  }
  // Only a new address keeps the old members from pulling it back.
  const { name, peerAddress } = node.disk.readdress(survivor)
  for (const log of node.disk.find(survivor, "*/raft.db")) {
    const directory = join(dirname(log), "raft")
    mkdirSync(directory, { recursive: true })
    writeFileSync(join(directory, "peers.json"), JSON.stringify([{ id: name, address: peerAddress }]))
  }
  await node.start()
}

/** Two nodes of a group are lost with its last writes, and the operator recovers it from the third. Then the two return. */
const recovered: Strike = async (platform, choice) => {
  const { tenant, voters } = expendableOf(platform, choice)
  const survivor = itemOf(voters, 0)
  const lost = voters.slice(1).map((voter) => platform.nodeOf(voter))
  const held = await platform.engine.read(survivor.url)
  // etcd writes its commit index to disk only with later entries.
  await pause(1000)
  await platform.powerOff(platform.nodeOf(survivor))
  const writes = tenant.acknowledgedMs.length
  await platform.until(`${tenant.group} took no write without ${survivor.name}`, async () =>
    tenant.acknowledgedMs.length > writes + 5 ? undefined : "too few were acknowledged"
  )
  await Promise.all(lost.map((node) => platform.powerOff(node)))
  tenant.beginAgain([survivor], held)
  await recoverByHand(platform, survivor)
  await platform.recover(tenant, platform.nodeOf(survivor))
  await returnOneByOne(platform, lost)
  await platform.discardKept()
}

/** A node is drained, and the first successor of one of its replicas has the trouble. */
const drainInto =
  (trouble: Trouble): Strike =>
  async (platform, choice) => {
    const { node, tenant } = victimOf(platform, choice)
    if (trouble === "small") await tenant.writeLarge()
    writeFileSync(join(platform.site.data, `${tenant.group}.${trouble}`), "")
    await platform.setDrained(node, true)
    await platform.settle()
    await tenant.audit()
    const troubled = tenant.voters.flatMap((voter) => platform.nodeOf(voter).disk.find(voter, trouble))
    if (trouble === "slow" && troubled.length === 0)
      throw new Unsettled(`the slow replica of ${tenant.group} was given up`)
    for (const file of troubled) rmSync(file)
    await platform.change({ kind: "undrain", node: node.id })
  }

/** The operator adds a learner whose name looks like one of Coterie's, and keeps it while a node of its group drains. */
const foreignMember: Strike = async (platform, choice) => {
  const { node, replica, tenant } = victimOf(platform, choice)
  const name = "reader.20261230"
  const learner = { group: tenant.group, name, url: "http://127.0.2.1:7000", peerAddress: "127.0.2.1:7001" }
  const { command, remove } = await platform.eventually(`${tenant.group} did not admit ${name}`, () =>
    platform.engine.admit(learner, replica)
  )
  const directory = join(platform.site.data, name)
  mkdirSync(directory)
  const logPath = join(platform.site.logs, `${name}.log`)
  const reader = new EngineProcess({
    id: name,
    command: ["env", ...command.split(/\s+/)],
    directory,
    logPath
  })
  reader.start()
  await platform.until(`${name} did not stay in ${tenant.group}`, async () =>
    tenant.members?.learners.includes(name) === true ? undefined : "no reading lists it"
  )
  const fromMs = platform.timeline.now()
  await platform.setDrained(node, true)
  await pause(2 * replaceAfterMs)
  // etcd admits only one learner, so there the drain ends only without the reader. A reading may still be under way.
  tenant.foreignMembers.push({ name, fromMs, toMs: platform.timeline.now() - 2000 })
  await platform.until(`${name} could not be removed from ${tenant.group}`, async () => {
    if (tenant.members?.learners.includes(name) !== true) return undefined
    await remove(itemOf(tenant.voters, choice).url)
    return "it is still listed"
  })
  await reader.kill()
  await platform.settle()
  await platform.change({ kind: "undrain", node: node.id })
}

/** By kind. */
export const accidents: Record<AccidentKind, Strike> = {
  emptied,
  damaged,
  readdressed,
  reinstalled,
  restored,
  stateLost,
  recreated,
  recovered,
  slowOpen: drainInto("slow"),
  smallDisk: drainInto("small"),
  foreignMember
}

/** Takes the image that a node is later restored from. */
export const beforeAnyMove = async (platform: Platform, planned: ReadonlyArray<Accident>): Promise<void> => {
  for (const { choice, kind } of planned) if (kind === "restored") await imagedNode(platform, choice).takeImage()
}
