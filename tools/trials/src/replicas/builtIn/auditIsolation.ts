/** Checks that a group's client reaches neither the ports nor the files of another group. */
import fs from "node:fs"
import { join } from "node:path"

import { rqliteClient } from "@coterie/tools-engines"

import type { Plan } from "./core/planSteps.ts"
import type { Fleet } from "./Fleet.ts"
import type { Running } from "./Machine.ts"

/** Only the expected error counts as a refusal. After any other, such as a timeout, the request is repeated. */
const succeeds = (fleet: Fleet, refusal: RegExp, request: () => Promise<unknown>): Promise<boolean> =>
  fleet.eventually("a request was neither accepted nor refused", () =>
    request().then(
      () => true,
      (error: unknown) => (refusal.test(String(error)) ? false : Promise.reject(error))
    )
  )

const checkPort = async (fleet: Fleet, { group, name, url }: Running, client: string) => {
  const request = () => fleet.site.askAs(client)(`${url}/debug/vars`)
  const accepts = await succeeds(fleet, /alert (unknown ca|bad certificate)/, request)
  return accepts === (client === group)
    ? []
    : [`${name} of ${group} ${accepts ? "accepts" : "refuses"} the certificate of ${client}`]
}

const checkFile = async (fleet: Fleet, { group, name, url }: Running, other: Running) => {
  // The `ATTACH` of a missing file would fail without any confinement.
  const [file] = fs.globSync(fleet.engine.databaseFile, { cwd: other.home })
  if (file === undefined) return [`${other.name} of ${other.group} has no database file`]
  const path = join(fs.readlinkSync(`/proc/${other.pid}/cwd`), file)
  const request = () =>
    rqliteClient(fleet.site.askEngine).sql(url, "query?level=none", `ATTACH '${path}' AS other`, "DETACH other")
  return (await succeeds(fleet, /unable to open database/, request)) ? [`${name} of ${group} attaches ${path}`] : []
}

/** Call it at rest, when only voters run. Two groups on five machines always share one. Rejects with every breach. */
export const auditIsolation = async (fleet: Fleet, { engine }: Plan): Promise<void> => {
  const ports = fleet.running.flatMap((voter) =>
    Array.from(fleet.groups.keys(), (client) => checkPort(fleet, voter, client))
  )
  const files = (engine === "rqlite" ? fleet.machines : []).flatMap(({ replicas }) =>
    replicas.flatMap((voter) =>
      replicas.filter((other) => other !== voter).map((other) => checkFile(fleet, voter, other))
    )
  )
  const breaches = (await Promise.all([...ports, ...files])).flat()
  if (breaches.length > 0) throw new Error(breaches.join("; "))
  fleet.timeline.note(`the groups are isolated: ${ports.length} handshakes, ${files.length} refused ATTACHes`)
}
