/** The engine etcd. */
import { shellLine } from "@coterie/election/rules"
import { Effect, Layer } from "effect"

import { loginKeyNames } from "../../config/sections/engineKeys.ts"
import { defineEngine } from "../EngineKind.ts"
import { groupedProblems, httpSchemes } from "../groupedKeys.ts"
import { etcdKeys } from "./config.ts"
import { recognize } from "./core/recognize.ts"

/** Imported on demand, as each driver costs memory. */
const sessionLayer = Effect.promise(() => import("./sessionLayer.ts"))
const processes = Effect.promise(() => import("./hosting/processes.ts"))
const otherPorts = Effect.promise(() => import("./otherPorts.ts"))

export const etcd = defineEngine({
  keys: etcdKeys,
  reloadable: loginKeyNames,
  check: (engine, agent) => groupedProblems(engine, "url or groups", agent),
  isUnsharded: true,
  address: {
    schemes: httpSchemes,
    usualPort: 2379,
    variables: {
      url: ["ETCDCTL_ENDPOINTS"],
      username: ["ETCDCTL_USER"],
      password: ["ETCDCTL_PASSWORD"],
      ca: ["ETCDCTL_CACERT"],
      cert: ["ETCDCTL_CERT"],
      key: ["ETCDCTL_KEY"]
    },
    recognize,
    explainOtherPort: (engine, timeout) =>
      Effect.flatMap(otherPorts, ({ explainOtherPort }) => explainOtherPort(engine, timeout)),
    memberBehindProxy: (engine, timeout) =>
      Effect.flatMap(otherPorts, ({ memberBehindProxy }) => memberBehindProxy(engine, timeout)),
    probe: (engine, timeout) => Effect.flatMap(sessionLayer, ({ answersOverGrpc }) => answersOverGrpc(engine, timeout)),
    explainSilence: (engine, timeout) =>
      Effect.flatMap(sessionLayer, ({ explainSilence }) => explainSilence(engine, timeout)),
    configFor: (url, access) => ({ url, ...access }),
    account: "inGroup",
    needsDefragmentation: true,
    clientCommands: (address, tls) => [
      `${shellLine(["etcdctl", ...(tls ? ["--cacert", tls.ca, "--cert", tls.cert, "--key", tls.key] : [])])} --endpoints "$(${address})" put greeting hello`
    ],
    profileFlags: (tls) => [
      // Without compaction, a group grows until it refuses writes.
      "--auto-compaction-retention=1h",
      ...["--", "--peer-"].flatMap((prefix) =>
        (tls
          ? [`cert-file=${tls.cert}`, `key-file=${tls.key}`, `trusted-ca-file=${tls.ca}`, "client-cert-auth"]
          : []
        ).map((flag) => prefix + flag)
      )
    ]
  },
  diagnosis: Effect.map(sessionLayer, ({ diagnosis }) => diagnosis),
  open: (engine, key, options) => Effect.flatMap(sessionLayer, ({ open }) => open(engine, key, options)),
  hosting: {
    ownFlags:
      /^(name|(data|wal)-dir|listen-.*|(initial-)?advertise-.*|initial-cluster.*|discovery.*|proxy|config-file|log-outputs?|(enable-)?log-rotation.*|force-.*|version|h|help)$/,
    grantAdvice: ({ username }, url) => {
      const etcdctl = `etcdctl --endpoints ${url} --user root user`
      const user = username ?? "coterie"
      const commands = `run ${etcdctl} add ${user}, and ${etcdctl} grant-role ${user} root`
      return username === undefined
        ? `${commands}; then set backend.username and backend.password_file on every machine, and run coterie reload`
        : `${commands}; the user's password must be that of backend.password_file; if the user exists, run passwd instead of add`
    },
    load: (login, key) => Effect.map(processes, ({ etcdProcesses }) => etcdProcesses(login, key))
  },
  members: (engine, key, options) =>
    Layer.unwrap(Effect.flatMap(sessionLayer, ({ members }) => members(engine, key, options)))
})
