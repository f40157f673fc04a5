/** Checks an ok status against the machines' disks, ports and processes. */
import { X509Certificate } from "node:crypto"
import fs from "node:fs"
import { join } from "node:path"

import {
  findWeaknesses,
  type GroupFacts,
  type MachineFacts,
  readAgentVoters,
  settleMillis,
  warningsIn
} from "@coterie/tools-simulator/promises/okStatus"

import { nodeOf } from "../core/brokenPromises.ts"
import { lacking } from "../core/compareVoters.ts"
import { agentVoters } from "../core/planSeed.ts"
import { hasSoundBackup } from "./auditBackups.ts"
import type { Plan } from "./core/planSteps.ts"
import { type Fleet, type Group, itemOf } from "./Fleet.ts"
import type { Machine } from "./Machine.ts"

const dayMs = 86_400_000

/** A follower may lack the writes of this time. */
const lagMs = 5000

const readMachine = async ({ site }: Fleet, machine: Machine): Promise<MachineFacts> => {
  const { bavail, blocks } = fs.statfsSync(machine.dataDisk.path)
  const onDisk = new X509Certificate(fs.readFileSync(join(machine.etc, "node.pem")))
  const certificates = [{ name: "the agent", url: machine.url }, ...machine.replicas].map(async ({ name, url }) => {
    const { raw, valid_to: end } = await site.certificateAt(url)
    return {
      process: name,
      isOnDisk: raw.equals(onDisk.raw),
      daysLeft: (Date.parse(end) - Date.now()) / dayMs
    }
  })
  return {
    name: machine.id,
    zone: site.zoneOf(machine),
    diskUsed: 1 - bavail / blocks,
    certificates: await Promise.all(certificates)
  }
}

const readGroup = async (fleet: Fleet, plan: Plan, { name, port, tenant, wanted }: Group): Promise<GroupFacts> => {
  const { voters } = tenant
  const expected = tenant.acknowledged(lagMs)
  /** Undefined if nothing listens there. */
  const hasData = (url: string) =>
    fleet.engine.read(url).then(
      (values) => lacking(expected, values).length === 0,
      (error) => (String(error).includes("ECONNREFUSED") ? undefined : false)
    )
  const working = voters.map(async (voter) => ((await hasData(voter.url)) === true ? [nodeOf(voter.name)] : []))
  const ports = fleet.machinesOn.map(async ({ id, url }) => {
    const hasGroupsData = await hasData(url.replace(/\d+$/, String(port)))
    return hasGroupsData === undefined ? [] : [{ machine: id, hasGroupsData }]
  })
  return {
    name,
    wanted,
    listed: voters.length,
    working: (await Promise.all(working)).flat(),
    openPorts: (await Promise.all(ports)).flat(),
    isRestorable: await hasSoundBackup(fleet, plan, name)
  }
}

const findWeakness = async (fleet: Fleet, plan: Plan): Promise<string | undefined> => {
  const directories = fleet.machinesOn.map((machine) => ({
    name: machine.id,
    joins: fs.readFileSync(join(machine.etc, "coterie.yaml"), "utf8").includes('"join": true'),
    read: (file: string) => {
      const path = machine.pathOf(`state/trial/${machine.id}/${file}`)
      return fs.existsSync(path) ? fs.readFileSync(path, "utf8") : undefined
    }
  }))
  return findWeaknesses({
    agents: readAgentVoters(directories, agentVoters),
    machines: await Promise.all(fleet.machinesOn.map((machine) => readMachine(fleet, machine))),
    groups: await Promise.all([...fleet.groups.values()].map((group) => readGroup(fleet, plan, group)))
  })[0]
}

const readFindings = async ({ machinesOn, site }: Fleet) => {
  type Status = { findings: Array<Record<"code" | "level" | "summary", string>> }
  return (await site.askAgent<Status>(`${itemOf(machinesOn, 0).url}/v1/status`)).findings
}

/** The defaults of real tenants differ between rqlite's replicas. Rejects unless the status says so. */
export const auditDrift = (fleet: Fleet): Promise<void> =>
  fleet.until("the status does not note that the defaults differ", async () => {
    const codes = (await readFindings(fleet)).map(({ code }) => code)
    return codes.includes("replicas.drifts") ? undefined : `it has the findings [${codes.join(", ")}]`
  })

/** Rejects if the status stays ok beside a weakness. With `mustBeOk`, it also rejects if a warning stays. */
export const auditStatus = async (fleet: Fleet, plan: Plan, mustBeOk: boolean): Promise<void> => {
  const { timeline } = fleet
  let okSinceMs = timeline.now()
  const falsehood = await fleet.eventually("the status did not settle", async () => {
    const warning = warningsIn(await readFindings(fleet))[0]?.summary
    if (warning !== undefined) {
      okSinceMs = timeline.now()
      if (mustBeOk) throw new Error(warning)
      timeline.note(`the status warns: ${warning}`)
      return undefined
    }
    const weakness = await findWeakness(fleet, plan)
    if (weakness === undefined) fleet.trueStatuses++
    else if (timeline.now() - okSinceMs < settleMillis) throw new Error(weakness)
    return weakness
  })
  if (falsehood !== undefined) throw new Error(`the status is ok, but ${falsehood}`)
}
