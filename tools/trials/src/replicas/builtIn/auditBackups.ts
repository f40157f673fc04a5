/** Reads the backups on the machines' disks, without Coterie. */
import { execFile } from "node:child_process"
import fs from "node:fs"
import { basename } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { promisify } from "node:util"

import { lacking } from "../core/compareVoters.ts"
import type { Plan } from "./core/planSteps.ts"
import type { Fleet } from "./Fleet.ts"
import { heldValues, oddTables } from "./schemas.ts"

/** A replica catches up a little before the time in its backup's name. */
const preparationMs = 5000

/** The client's values that appear in a piece of a database's file. */
export const valuesIn = (bytes: Buffer): ReadonlyArray<string> => bytes.toString("latin1").match(/t\d+\+*\/\d+/g) ?? []

/** Each rejects if the engine's own check of the pages fails. */
const readers: Record<Plan["engine"], (file: string) => Promise<ReadonlyArray<string>>> = {
  etcd: async (file) => {
    await promisify(execFile)("etcdutl", ["snapshot", "status", file])
    return valuesIn(fs.readFileSync(file))
  },
  rqlite: async (file) => {
    const database = new DatabaseSync(`file:${file}?immutable=1`, { readOnly: true })
    const column = (sql: string) => database.prepare(sql).all().flatMap(Object.values).map(String)
    try {
      const tables = column("SELECT name FROM sqlite_schema WHERE type = 'table'")
      const hasTenant = oddTables.some((table) => tables.includes(table))
      const scopes = hasTenant ? lacking(tables, oddTables).map((table) => `(${table})`) : [""]
      const verdict = scopes.flatMap((scope) => column(`PRAGMA integrity_check${scope}`)).find((line) => line !== "ok")
      if (verdict !== undefined) throw new Error(verdict)
      return tables.includes("w") ? column(hasTenant ? heldValues : "SELECT value FROM w") : []
    } finally {
      database.close()
    }
  }
}

const takenAt = (file: string): number =>
  Date.parse(file.replace(/.*_(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(.+)\.db$/, "$1-$2-$3:$4:$5"))

/** Oldest first. */
const filesOf = ({ machines }: Fleet, group: string): ReadonlyArray<string> =>
  fs
    .globSync(machines.map((machine) => machine.pathOf(`backups/${group}_*.db`)))
    .toSorted((one, other) => takenAt(one) - takenAt(other))

/** Throws if there is none. */
export const newestBackup = (fleet: Fleet, group: string): string => {
  const newest = filesOf(fleet, group).at(-1)
  if (newest === undefined) throw new Error(`${group} has no backup`)
  return newest
}

/** Whether the engine's own check passes the newest backup. */
export const hasSoundBackup = (fleet: Fleet, { engine }: Plan, group: string): Promise<boolean> =>
  readers[engine](newestBackup(fleet, group)).then(
    () => true,
    () => false
  )

const read = async ({ backups }: Fleet, { engine }: Plan, file: string, expected: ReadonlyArray<string>) => {
  const name = basename(file)
  try {
    backups.push({ name, lacks: lacking(expected, await readers[engine](file)).length })
  } catch (error) {
    // It may have just expired.
    if (fs.existsSync(file)) backups.push({ name, lacks: 0, damage: String(error).replaceAll("\n", " ").slice(0, 300) })
  }
}

/** Each new backup must have the writes that were acknowledged before it began. */
export const readBackups = async (fleet: Fleet, plan: Plan): Promise<void> => {
  for (const { name, tenant } of fleet.groups.values())
    for (const file of filesOf(fleet, name))
      if (!fleet.backups.some((known) => known.name === basename(file)))
        await read(fleet, plan, file, tenant.acknowledged(Date.now() - takenAt(file) + preparationMs))
}

/** Also asks for a backup of each group, which must have every write so far. */
export const auditBackups = async (fleet: Fleet, plan: Plan): Promise<void> => {
  for (const { name, tenant } of fleet.groups.values()) {
    const expected = tenant.acknowledged()
    await fleet.command(`group backup ${name}`, 0)
    await read(fleet, plan, newestBackup(fleet, name), expected)
  }
  await readBackups(fleet, plan)
}
