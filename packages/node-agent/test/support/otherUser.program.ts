/** Becomes user 5000, and prints what the agent's code makes of root's files and of a process of root. */
import { readFile } from "node:fs/promises"

import { Console, Effect, Layer, Logger, type Scope } from "effect"

import { AgentFailed } from "../../src/AgentFailed.ts"
import { checkingOwner } from "../../src/config/files/stateFolder.ts"
import { endProcess, isAlive } from "../../src/features/processHost/processes.ts"
import { tryTo } from "../../src/hosting/replicaFailure.ts"
import { configFrom } from "../AgentConfig.ts"

const stateFolder = process.argv[2]
const file = process.argv[3]
const id = JSON.parse(process.argv[4])
const print = (work: Effect.Effect<unknown, { message: string }, Scope.Scope>) =>
  Effect.matchEffect(work, { onSuccess: Console.log, onFailure: ({ message }) => Console.log(message) })

const program = Effect.gen(function* () {
  const start = checkingOwner(yield* configFrom({ cluster: "test", node: { id: "n1", stateFolder } }))
  yield* Layer.build(start(Layer.empty))
  process.setgid(5000)
  process.setuid(5000)
  const damaged = new AgentFailed({ key: "node.stateFolder", detail: `${file} is damaged; delete it` })
  yield* print(Layer.build(start(Layer.effectDiscard(Effect.fail(damaged)))))
  yield* print(tryTo("read it", () => readFile(file)))
  yield* print(Effect.map(isAlive(id), (lives) => `alive: ${lives}`))
  yield* print(endProcess(id))
})

await Effect.runPromise(Effect.provide(Effect.scoped(program), Logger.layer([Logger.consoleJson])))
