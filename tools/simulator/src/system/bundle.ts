/**
 * The product as a function of Node's globals and built-in modules.
 *
 * Each simulated process evaluates the bundle anew, Effect included, with its own timers, sockets and disk. So the
 * product needs no seam for the simulator, and no state of a module is shared between processes or seeds.
 */
import { fileURLToPath } from "node:url"
import { compileFunction } from "node:vm"

import { build, type Plugin } from "rolldown"

import type { Mistake } from "./mistakes.ts"
import { builtinsOf } from "./node/builtins.ts"
import { globalNames, globalsOf } from "./node/globals.ts"
import type { Process } from "./world/Process.ts"
import type { World } from "./world/World.ts"

const modelStore = fileURLToPath(new URL("entries/modelStore.ts", import.meta.url))
const batchedStore = fileURLToPath(new URL("entries/batchedStore.ts", import.meta.url))
const modelWitness = fileURLToPath(new URL("entries/modelWitness.ts", import.meta.url))

/** Leaves out what no workload runs: the real stores and their drivers, and the web pages. */
const models: Plugin = {
  name: "models",
  resolveId: {
    filter: {
      id: /\/(store|stores\/\w+)\/(rqlite|etcd|kubernetes|postgres|redis|sqlite)(\.ts)?$|\/(builtPage|machineWitness)\.ts$/
    },
    handler: (id) => {
      if (id.endsWith("/machineWitness.ts")) return modelWitness
      if (/rqlite(\.ts)?$/.test(id)) return modelStore
      return id.endsWith("/postgres.ts") ? batchedStore : { id, external: true }
    }
  }
}

const plant = ({ file, right, wrong }: Mistake): Plugin => {
  let isPlanted = false
  return {
    name: "mistake",
    transform: (code, id) => {
      if (!id.endsWith(file) || !code.includes(right)) return undefined
      isPlanted = true
      return code.replace(right, wrong)
    },
    buildEnd: () => {
      if (!isPlanted) throw new Error(`the bundle has no ${file} with ${right}; update mistakes.ts`)
    }
  }
}

/** Bundles a module of `entries/`. The result evaluates it in a process, and returns its exports. */
export const bundle = async (entry: URL, mistake?: Mistake): Promise<(process: Process, world: World) => unknown> => {
  const { output } = await build({
    input: fileURLToPath(entry),
    platform: "node",
    resolve: { conditionNames: ["@coterie/source", "node", "default"] },
    plugins: mistake === undefined ? [models] : [models, plant(mistake)],
    external: ["pg", "ioredis"],
    transform: { define: { "Math.random": "mathRandom", "import.meta.url": '"file:///coterie.js"' } },
    logLevel: "silent",
    write: false,
    output: { format: "cjs", codeSplitting: false, dynamicImportInCjs: false, comments: false }
  })
  const parameters = ["exports", "require", "globalThis", ...globalNames]
  const evaluate = compileFunction(output[0].code, parameters, { filename: "coterie.js" })
  return (process, world) => {
    const exports = {}
    const globals = globalsOf(process, world)
    // Modules keep process-wide state under symbols. A simulated process must not see the state of the real one.
    const hidden = Object.fromEntries(Object.getOwnPropertySymbols(globalThis).map((key) => [key, undefined]))
    const global = Object.create(globalThis, Object.getOwnPropertyDescriptors({ ...hidden, ...globals })) as unknown
    const given = globalNames.map((name) => globals[name])
    Reflect.apply(evaluate, undefined, [exports, builtinsOf(process, globals), global, ...given])
    return exports
  }
}
