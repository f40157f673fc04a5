/** The engine rqlite. */
import { shellLine } from "@coterie/election/rules"
import { Effect, Layer } from "effect"

import { loginKeyNames } from "../../config/sections/engineKeys.ts"
import { defineEngine } from "../EngineKind.ts"
import { groupedProblems, httpSchemes } from "../groupedKeys.ts"
import { rqliteKeys } from "./config.ts"

/** Imported on demand, as each driver costs memory. */
const sessionLayer = Effect.promise(() => import("./sessionLayer.ts"))
const processes = Effect.promise(() => import("./hosting/processes.ts"))

export const rqlite = defineEngine({
  keys: rqliteKeys,
  reloadable: loginKeyNames,
  check: (engine, agent) => groupedProblems(engine, "one of url, groups or dataFolder", agent),
  isUnsharded: true,
  address: {
    schemes: httpSchemes,
    usualPort: 4001,
    peerPort: { name: "Raft", offset: 1 },
    recognize: (answer, isSecure) => (/^x-rqlite-version:/im.test(answer) ? { isSecure } : undefined),
    configFor: (url, access) => ({ url, ...access }),
    profileFlags: (tls) =>
      ["-http-", "-node-"].flatMap((prefix) =>
        (tls ? [`cert=${tls.cert}`, `key=${tls.key}`, `ca-cert=${tls.ca}`, "verify-client"] : []).map(
          (flag) => prefix + flag
        )
      ),
    account: {
      flag: "-auth",
      usersFile: (username, password, client) => {
        const perms = [
          "status",
          "ready",
          "query",
          "leader-ops",
          "join",
          "join-read-only",
          "remove",
          "load",
          "backup",
          "snapshot"
        ]
        const forClient = { ...client, perms: ["status", "ready", "query", "execute", "backup"] }
        return `${JSON.stringify([{ username, password, perms }, forClient], undefined, 2)}\n`
      }
    },
    needsConfinement: true,
    clientCommands: (address, tls, user) => [
      [
        shellLine(["curl", ...(tls ? ["--cacert", tls.ca, "--cert", tls.cert, "--key", tls.key] : [])]),
        ...(user === undefined ? [] : [`-u ${user}`]),
        `--json '["CREATE TABLE notes (text)"]' "$(${address} | cut -d, -f1)/db/execute"`
      ].join(" ")
    ],
    rights: "the permissions status and ready"
  },
  diagnosis: Effect.map(sessionLayer, ({ diagnosis }) => diagnosis),
  open: (engine, key, options) => Effect.flatMap(sessionLayer, ({ open }) => open(engine, key, options)),
  hosting: {
    ownFlags:
      /^(node-id|(http|raft)(-adv)?-addr|on-disk-path|join|bootstrap-.*|disco-.*|auto-restore|raft-non-voter|raft-cluster-remove-shutdown|version|h|help)$/,
    load: (login, key) => Effect.map(processes, ({ rqliteProcesses }) => rqliteProcesses(login, key))
  },
  members: (engine, key, options) =>
    Layer.unwrap(Effect.flatMap(sessionLayer, ({ members }) => members(engine, key, options)))
})
