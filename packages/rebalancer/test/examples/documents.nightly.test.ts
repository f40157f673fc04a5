/** Real Yjs clients through a real HAProxy. With `COTERIE_BROWSERS=1`, each of the two editors is a Chromium of its own. */
import { join } from "node:path"

import { freePorts, listens, locate, pollUntil, requireEngine, startHaproxy } from "@coterie/tools-engines"
import { Effect, Exit, Scope } from "effect"
import { build } from "rolldown"
import { assert, describe, it, onTestFinished } from "vitest"

import { openEditors } from "./editors.ts"
import { ExampleProcesses } from "./ExampleProcesses.ts"

const names = Array.from({ length: 50 }, (_, index) => `document-${index}`)

const roundRobin = (ports: ReadonlyArray<number>) => (address: string) =>
  `
defaults
  mode http
  timeout connect 1s
  timeout client 1m
  timeout server 1m
  retries 3
  option redispatch 1
listen documents
  bind ${address}
  balance roundrobin
${ports.map((port) => `  server ${port} 127.0.0.1:${port}`).join("\n")}
`

const inNode = async (url: string) => {
  const { close, edit, texts } = openEditors(url, names)
  onTestFinished(close)
  return { edit: async (word: string) => edit(word), texts: async () => texts() }
}

const inBrowser = async (url: string) => {
  const input = join(import.meta.dirname, "editors.ts")
  const { output } = await build({
    input,
    write: false,
    platform: "browser",
    output: { format: "iife", name: "bundle" }
  })
  const browser = await (await import("playwright-core")).chromium.launch({ executablePath: locate("chromium") })
  onTestFinished(() => browser.close())
  const page = await browser.newPage()
  await page.addScriptTag({ content: output[0].code })
  await page.evaluate(`void (editors = bundle.openEditors("${url}", ${JSON.stringify(names)}))`)
  return {
    edit: (word: string) => page.evaluate(`editors.edit("${word}")`),
    texts: () => page.evaluate<Array<string>>("editors.texts()")
  }
}

/** Within one millisecond, a document closes first. */
const order = (line: RegExpExecArray) => Number(line[1]) + (line[3] === "opens" ? 0.5 : 0)

/** The times at which a document was opened while it was open in another process. */
const openedTwice = (output: string, killed: { pid: string; atMillis: number }) => {
  const lines = [...output.matchAll(/^(\d+) (\d+) (opens|closes) (\S+)$/gm)]
  const openIn = new Map<string, string>()
  return lines
    .toSorted((one, other) => order(one) - order(other))
    .flatMap(([line, at, pid, event, name]) => {
      const holder = openIn.get(name)
      if (event === "opens") openIn.set(name, pid)
      else if (holder === pid) openIn.delete(name)
      const hasDied = holder === killed.pid && Number(at) > killed.atMillis
      return event === "opens" && holder !== undefined && !hasDied ? [`${line}, while it is open in ${holder}`] : []
    })
}

describe.skipIf(!requireEngine("haproxy", "examples/documents.ts").available)("examples/documents.ts", () => {
  it("makes every document converge, open in one process at a time, through a rolling restart and a kill", async () => {
    const processes = await ExampleProcesses.prepare("documents")
    const ports = await freePorts(3)
    const start = async (port: number) => {
      processes.start(`${port}`)
      await pollUntil(() => listens(port), { timeoutMillis: 60_000 })
    }
    await Promise.all(ports.map(start))
    const scope = Scope.makeUnsafe()
    onTestFinished(() => Effect.runPromise(Scope.close(scope, Exit.void)))
    const url = (await Effect.runPromise(Scope.provide(startHaproxy(roundRobin(ports)), scope))).replace("http", "ws")
    const open = process.env["COTERIE_BROWSERS"] === "1" ? inBrowser : inNode
    const editors = await Promise.all([open(url), open(url)])

    const words: Array<string> = []
    const edit = () => Promise.all(editors.map((editor) => editor.edit(`w${words.push(`w${words.length + 1}`)}`)))
    const converge = (what: string, readers: typeof editors, wanted = [...words]) =>
      pollUntil(
        async () => {
          const texts = (await Promise.all(readers.map((reader) => reader.texts()))).flat()
          const behind = texts.filter((text) => !wanted.every((word) => text.includes(`${word} `))).length
          return behind === 0 ? undefined : `${what}: ${behind} copies lack a word\n${processes.output}`
        },
        { timeoutMillis: 60_000, intervalMillis: 200 }
      )
    const editAndConverge = (what: string) => edit().then(() => converge(what, editors))

    const typing = setInterval(() => void edit(), 500)
    onTestFinished(() => clearInterval(typing))
    await editAndConverge("start")
    for (const port of ports) {
      await processes.stop(`${port}`, "SIGTERM")
      await start(port)
      await editAndConverge(`restart of ${port}`)
    }
    const pid = `${processes.pid(`${ports[1]}`)}`
    await pollUntil(() => (processes.output.includes(`${pid} opens`) ? undefined : "it has no document yet"), {
      timeoutMillis: 60_000
    })
    await processes.stop(`${ports[1]}`, "SIGKILL")
    const killed = { pid, atMillis: Date.now() }
    await editAndConverge("kill")
    clearInterval(typing)

    const everybody = [...editors, await inNode(url)]
    await converge("a newcomer", everybody)
    const [first, ...others] = await Promise.all(everybody.map(({ texts }) => texts()))
    for (const texts of others) assert.deepStrictEqual(texts, first)
    assert.deepStrictEqual(openedTwice(processes.output, killed), [])
  })
})
