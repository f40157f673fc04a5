/** Three machines of the built-in platform, with backups switched on. */
import { randomBytes } from "node:crypto"
import fs from "node:fs"
import { join } from "node:path"

import { Timeline } from "../../harness/Timeline.ts"
import { Fleet, itemOf } from "../builtIn/Fleet.ts"
import { type Machine, startNetwork } from "../builtIn/Machine.ts"
import type { SeedJob } from "../builtIn/Site.ts"

/** Its machines are still off. Create it once, inside the seed's namespaces. */
export class BackedUpPlatform {
  readonly fleet: Fleet
  readonly machines: ReadonlyArray<Machine>

  constructor(job: SeedJob, command?: ReadonlyArray<string>) {
    startNetwork()
    this.fleet = new Fleet(job, new Timeline(join(job.folder, "timeline.log")))
    this.machines = this.fleet.machines.slice(0, 3)
    for (const { etc } of this.machines) {
      const file = join(etc, "coterie.yaml")
      const config = JSON.parse(fs.readFileSync(file, "utf8")) as {
        replicas: { profiles: { default: object } }
      }
      Object.assign(config.replicas.profiles.default, {
        backup: { directory: "/var/lib/coterie/backups", command }
      })
      fs.writeFileSync(file, JSON.stringify(config))
    }
  }

  async start(): Promise<void> {
    await Promise.all(this.machines.map((machine) => this.fleet.start(machine)))
  }

  /** The URLs of the group's voters, the leader first. */
  urlsOf(group: string): Promise<ReadonlyArray<string>> {
    return this.fleet.eventually(`${group} lacks a voter`, async () => {
      const { urls } = await this.fleet.direction(itemOf(this.machines, 0), group)
      return urls.length === 3 ? urls : Promise.reject(new Error(urls.join()))
    })
  }

  /** Resolves once the group has accounts, its first scheduled backups, and then this much data. */
  async create(group: string, megabytes: number): Promise<void> {
    const { fleet } = this
    await fleet.command(`group create ${group}`, 0)
    const [url = ""] = await this.urlsOf(group)
    await fleet.eventually(`${group} has no accounts`, () => fleet.site.addUsers(url))
    await fleet.until(
      `${group} has no scheduled backup`,
      async () => this.machines.find((one) => fs.globSync(one.pathOf(`backups/${group}_*`)).length === 0)?.id
    )
    for (let serial = 0; serial < megabytes; serial++)
      await fleet.eventually(`${group} cannot be filled`, () => fleet.site.writeMegabyte(url, serial))
  }

  /** Leaves the machines off, with empty disks and new keys. */
  async wipe(): Promise<void> {
    const keys = randomBytes(32).toString("base64")
    for (const machine of this.machines) {
      await this.fleet.powerOff(machine)
      for (const name of ["data", "lib"]) fs.rmSync(join(machine.etc, "..", name), { recursive: true })
      for (const name of ["data", "lib/coterie/replicas"])
        fs.mkdirSync(join(machine.etc, "..", name), { recursive: true })
      fs.writeFileSync(join(machine.etc, "keys"), keys)
    }
  }
}
