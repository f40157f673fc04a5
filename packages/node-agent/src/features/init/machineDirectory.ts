/** The directory that `init` and `join --tls` write for each machine. It becomes that machine's /etc/coterie. */
import { join } from "node:path"

import { shellLine } from "@coterie/election/rules"
import { Effect } from "effect"

import { machineHolder, newPair } from "./cert/issue.ts"
import type { Ca } from "./cert/x509.ts"
import { bare, isLocal } from "./findMembers.ts"
import { configFile, type Machine, usualHome } from "./machinePaths.ts"
import { confiningUnit, systemdUnit } from "./systemdUnit.ts"
import type { NewFile } from "./writeAll.ts"

/** The machine's certificate, the CAs that it trusts, its unit, and these files, whose paths are relative. */
export const machineFiles = Effect.fnUntraced(function* (
  folder: string,
  ca: Ca & { readonly trusted: string },
  { aliases = [], host, id }: Machine & { readonly aliases?: ReadonlyArray<string> },
  files: ReadonlyArray<NewFile>
) {
  return Array.from(
    [
      ...files,
      ...(yield* newPair(ca, machineHolder(id, [bare(host), ...aliases]), "node")),
      { path: "ca.pem", text: ca.trusted },
      {
        path: "coterie.service",
        text: files.some(({ path, text }) => path === configFile && /\bconfine: true\b/.test(text))
          ? confiningUnit
          : systemdUnit
      }
    ],
    (file): NewFile => ({ ...file, path: join(folder, id, file.path) })
  )
})

/** The commands that start the machine's agent. */
export const startLines = (folder: string, { host, id }: Machine): ReadonlyArray<string> =>
  (isLocal(host)
    ? [["coterie", "agent", "-c", join(folder, id, configFile)]]
    : [
        ["scp", "-r", join(folder, id), `root@${host}:${usualHome}`],
        [
          "ssh",
          `root@${bare(host)}`,
          `useradd --system coterie && mv ${usualHome}/coterie.service /etc/systemd/system && chown -R coterie ${usualHome} && systemctl enable --now coterie`
        ]
      ]
  ).map((words) => `  ${shellLine(words)}`)
