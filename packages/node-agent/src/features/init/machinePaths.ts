/** Where a machine keeps the files that `init` writes. */
import { join, resolve } from "node:path"

import { isLocal } from "./findMembers.ts"

export interface Machine {
  readonly id: string
  readonly host: string
}

export const usualHome = "/etc/coterie"

export const configFile = "coterie.yaml"

/** Where the agent finds its files. Nodes on loopback addresses share this machine, so they use them in place. */
export const homeOf = (folder: string, { host, id }: Machine): string =>
  isLocal(host) ? resolve(folder, id) : usualHome

export const tlsFilesIn = (home: string) => ({
  ca: join(home, "ca.pem"),
  cert: join(home, "node.pem"),
  key: join(home, "node.key")
})
