/**
 * The live demo. At a terminal, it redraws a view and reacts to keys. Without a terminal, it prints a line for each
 * change and reads keys from lines of input.
 */
import { basename } from "node:path"

import { shellLine } from "@coterie/election/rules"
import { Console, Duration, Effect, Ref, Stdio, Stream, Terminal } from "effect"

import { embeddedFolder } from "../../cli/process/nodeCommand.ts"
import {
  agreedAgentsLeader,
  agreedLeader,
  decisionLine,
  type DemoNode,
  type DemoState,
  emptyDemo,
  latestTerm,
  writesLedBy
} from "../core/demoState.ts"
import { keyHelp, keysIn, type PendingKey, press } from "../core/keys.ts"
import { percentile } from "../core/percentile.ts"
import { Demo } from "../Demo.ts"
import { writeForEver } from "../fleet/writer.ts"
import { renderView } from "./renderView.ts"

const frameInterval = Duration.millis(200)

/** The view uses the alternate screen, so that the terminal is restored afterwards. */
const enterScreen = "\u001B[?1049h\u001B[?25l"
const leaveScreen = "\u001B[?25h\u001B[?1049l"
const homeAndClear = "\u001B[H\u001B[J"

type Pending = Ref.Ref<PendingKey>

/** Runs until q is pressed. */
export const runLive = Effect.fnUntraced(function* (origin: string) {
  const { stdinIsTerminal, stdoutIsTerminal } = yield* Stdio.Stdio
  const pending = yield* Ref.make<PendingKey>(undefined)
  if ((yield* stdinIsTerminal) && (yield* stdoutIsTerminal)) {
    return yield* Effect.raceAllFirst([readKeyPresses(pending), draw(pending, origin), writeForEver])
  }
  yield* Console.log(`page: ${origin}/ui`)
  yield* Console.log(`in a second terminal: ${statusCommand(origin)}`)
  return yield* Effect.raceAllFirst([readKeyLines(pending), logChanges, writeForEver])
})

/** The command that shows the demo's status in another terminal. The demo forwards its request to a healthy node. */
const statusCommand = (origin: string): string => shellLine([...programWords(), "status", "--endpoint", origin])

/** After `npm run dev` or `npx coterie dev`, the other terminal has no `coterie` on its path. */
const programWords = (): ReadonlyArray<string> => {
  const { argv, argv0, execArgv, execPath } = process
  const script = argv[1] ?? ""
  if (script.startsWith(embeddedFolder)) return [argv0 === "coterie" ? argv0 : execPath]
  const isInstalled = basename(script) === "coterie" && !script.includes("node_modules")
  return isInstalled ? ["coterie"] : [execPath, ...execArgv.filter((flag) => flag.startsWith("--conditions=")), script]
}

const draw = Effect.fnUntraced(function* (pending: Pending, origin: string) {
  const demo = yield* Demo
  const terminal = yield* Terminal.Terminal
  const frame = Effect.gen(function* () {
    const state = yield* demo.state
    const keys = keyHelp(yield* Ref.get(pending), Object.keys(demo.latencies))
    const footer = [
      `Open ${origin}/ui to watch, and to break things. Or run this in a second terminal:`,
      `  ${statusCommand(origin)}`,
      keys
    ].join("\n")
    yield* terminal.display(`${homeAndClear}${renderView(state, yield* demo.elapsedMillis, footer)}`)
  })
  return yield* Effect.acquireUseRelease(
    terminal.display(enterScreen),
    () => frame.pipe(Effect.andThen(Effect.sleep(frameInterval)), Effect.forever),
    () => Effect.ignore(terminal.display(leaveScreen))
  )
})

const logChanges = Effect.gen(function* () {
  const demo = yield* Demo
  const ids = Object.keys(demo.latencies)
  let before = emptyDemo(ids, (yield* demo.state).firstLeader)
  const line = Effect.gen(function* () {
    const after = yield* demo.state
    for (const text of narrate(before, after)) yield* Console.log(text)
    before = after
  })
  return yield* line.pipe(Effect.andThen(Effect.sleep(frameInterval)), Effect.forever)
})

/** Handles keys as they are pressed. Ends at q, escape or ctrl-c. */
const readKeyPresses = Effect.fnUntraced(function* (pending: Pending) {
  const terminal = yield* Terminal.Terminal
  const input = yield* terminal.readInput
  yield* Stream.fromQueue(input).pipe(
    Stream.mapEffect(({ key }) => handleKey(pending, key.ctrl ? "" : key.name)),
    Stream.takeUntil((quit) => quit),
    Stream.runDrain
  )
}, Effect.scoped)

/** Handles the keys in each line, such as "k e". Ends at q. When the input ends, the demo goes on without keys. */
const readKeyLines = Effect.fnUntraced(function* (pending: Pending) {
  const { stdin } = yield* Stdio.Stdio
  const nodes = Object.keys((yield* Demo).latencies)
  const quit = yield* stdin.pipe(
    Stream.decodeText,
    Stream.splitLines,
    Stream.flatMap((line) => Stream.fromIterable(keysIn(line, nodes))),
    Stream.mapEffect((key) => handleKey(pending, key)),
    Stream.takeUntil((quit) => quit),
    Stream.runFold(
      () => false,
      (_, quit) => quit
    )
  )
  if (!quit) return yield* Effect.never
})

/** Starts the key's action. Returns whether the key quits the demo. */
const handleKey = Effect.fnUntraced(function* (pending: Pending, key: string) {
  const demo = yield* Demo
  const pressed = press(yield* Ref.get(pending), key, Object.keys(demo.latencies))
  yield* Ref.set(pending, pressed.pending)
  switch (pressed.action?._tag) {
    case "Quit":
      return true
    case "Kill":
      yield* Effect.forkChild(demo.kill(pressed.action.node))
      return false
    case "Restart":
      yield* Effect.forkChild(demo.restart(pressed.action.node))
      return false
    case undefined:
      return false
  }
})

/** Acknowledged writes of a leader between two lines about them. */
const writesPerLine = 100

/** One line of the log for each change between two states of the demo that a person would follow. */
export const narrate = (before: DemoState, after: DemoState): ReadonlyArray<string> => [
  ...after.nodes.flatMap((node, index) => (node.phase === before.nodes[index]?.phase ? [] : [phaseLine(node)])),
  ...changed(
    agreedAgentsLeader(before),
    agreedAgentsLeader(after),
    (agentsLeader) => `agents' leader: ${agentsLeader}`
  ),
  ...changed(agreedLeader(before), agreedLeader(after), (leader) => `leader: ${leader} in term ${latestTerm(after)}`),
  ...after.decisions.filter((decision) => !before.decisions.includes(decision)).map(decisionLine),
  ...writeLines(before, after)
]

const phaseLine = ({ id, lastWords, opsUrl, phase }: DemoNode): string => {
  if (phase === "running") return `${id}: running at ${opsUrl}`
  return `${id}: ${phase}${lastWords === "" ? "" : `, ended with: ${lastWords}`}`
}

const changed = (
  before: string | undefined,
  after: string | undefined,
  say: (value: string) => string
): ReadonlyArray<string> => (before === after ? [] : [say(after ?? "no agreed leader")])

const writeLines = (before: DemoState, after: DemoState): ReadonlyArray<string> => {
  const leader = agreedLeader(after)
  const writes = writesLedBy(after, leader)
  const due = [10, writesPerLine].some((count) => writesLedBy(before, leader).length < count && writes.length >= count)
  const p50 = percentile(writes, 0.5)
  return due && p50 !== undefined
    ? [`writes led by ${leader ?? "no node"}: p50 ${p50.toFixed(1)} ms over ${writes.length}`]
    : []
}
