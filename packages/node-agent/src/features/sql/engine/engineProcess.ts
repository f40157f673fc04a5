/**
 * The child process that runs PostgreSQL for one connection. It has no token, and may read only its own files, so it
 * imports nothing of ours.
 *
 * It exchanges messages with the console over its standard input and output, framed as PostgreSQL's are. Reads and
 * writes block, because PostgreSQL asks the console in the middle of a query. `Engine.ts` is the other end, and
 * explains the types of message.
 */
import fs, { readSync, writeSync } from "node:fs"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { createContext, Script } from "node:vm"
import { zstdDecompressSync } from "node:zlib"

import type * as Pglite from "@electric-sql/pglite"

/** What the console says on the command line, as JSON. */
export interface EngineOptions {
  readonly pgliteFolder: string
  /** The paths of PostgreSQL's code and of its files. A name that ends in `.zst` is that of a compressed copy. */
  readonly images: { readonly wasm: string; readonly data: string }
  readonly tables: ReadonlyArray<string>
  /** Settings of PostgreSQL, as `name=value`. */
  readonly settings: ReadonlyArray<string>
  /** After this time a query ends the process, in case the console was killed and cannot end it. */
  readonly orphanMillis: number
}

interface OpenFile {
  content?: Uint8Array
  readonly position: number
}

/** The parts of PGlite's WebAssembly module that are used here. */
interface Postgres {
  readonly FS: {
    readonly ErrnoError: new (code: number) => Error
    makedev(major: number, minor: number): number
    registerDevice(device: number, operations: object): void
    mkdirTree(path: string): void
    mkdev(path: string, device: number): void
  }
  readonly _GetConfigOption: (name: number, isMissingOk: number, isRestricted: number) => number
  readonly _SetConfigOption: (...words: [name: number, value: number, context: number, source: number]) => void
  stringToUTF8OnStack(text: string): number
  UTF8ToString(pointer: number): string
  stackSave(): number
  stackRestore(pointer: number): void
}

const readBytes = (count: number): Buffer<ArrayBuffer> => {
  const bytes = Buffer.alloc(count)
  for (let done = 0; done < count;) {
    const read = readSync(0, bytes, done, count - done, null)
    if (read === 0) process.exit(0)
    done += read
  }
  return bytes
}

const receive = () => {
  const header = readBytes(5)
  return { type: header.toString("latin1", 0, 1), body: readBytes(header.readUInt32BE(1) - 4) }
}

const send = (type: string, body: Uint8Array = new Uint8Array()): void => {
  const header = Buffer.alloc(5, type)
  header.writeUInt32BE(body.length + 4, 1)
  const bytes = Buffer.concat([header, body])
  try {
    for (let done = 0; done < bytes.length;) done += writeSync(1, bytes, done)
  } catch {
    // The console is gone. PGlite would swallow the error and go on.
    process.exit(0)
  }
}

/** Emscripten's number for EIO. */
const ioError = 29

/** Makes the files under /coterie, whose content the console gives when they are opened. */
const mountConsole = (postgres: Postgres, tables: ReadonlyArray<string>) => {
  const { _GetConfigOption: getConfigOption, FS } = postgres
  const setting = (name: string): string => {
    const stack = postgres.stackSave()
    const value = postgres.UTF8ToString(getConfigOption(postgres.stringToUTF8OnStack(name), 1, 0))
    postgres.stackRestore(stack)
    return value
  }
  const ask = (request: string, level: string): Uint8Array => {
    send("A", Buffer.from([request, level, setting("transaction_isolation"), ""].join("\0")))
    const { body, type } = receive()
    if (type !== "R") throw new FS.ErrnoError(ioError)
    return body
  }
  /** A subquery opens its table again for each row. */
  const loaded = new Map<string, Uint8Array>()
  const askForTable = (table: string, level: string): Uint8Array => {
    const key = `${table} ${level}`
    const content = loaded.get(key) ?? ask(JSON.stringify({ _tag: "Read", table }), level)
    loaded.set(key, content)
    return content
  }
  let devices = 0
  const mount = (path: string, contentAt: (level: string) => Uint8Array) => {
    const device = FS.makedev(100, (devices += 1))
    FS.registerDevice(device, {
      open: (file: OpenFile) => void (file.content = contentAt(setting("coterie.read_consistency"))),
      read: (file: OpenFile, into: Int8Array, offset: number, length: number) => {
        const part = file.content?.subarray(file.position, file.position + length) ?? []
        into.set(part, offset)
        return part.length
      },
      llseek: (file: OpenFile, offset: number, whence: number) => offset + (whence === 1 ? file.position : 0)
    })
    FS.mkdev(path, device)
  }
  FS.mkdirTree("/coterie/tables")
  for (const table of tables) mount(`/coterie/tables/${table}`, (level) => askForTable(table, level))
  mount("/coterie/request", (level) => {
    // The request may be a commit, which changes the tables.
    loaded.clear()
    return ask(setting("coterie.request"), level)
  })
  return { forgetTables: () => loaded.clear() }
}

/** PGC_BACKEND and PGC_S_CLIENT, with which PostgreSQL applies the startup message of a user without privileges. */
const backendContext = 4
const clientSource = 9

/** PGlite ignores the settings of a startup message, and no SQL sets the value that RESET returns to. */
const setDefault = (postgres: Postgres, setting: Buffer): void => {
  const { _SetConfigOption: setConfigOption } = postgres
  const stack = postgres.stackSave()
  const [name = 0, value = 0] = setting
    .toString()
    .split("\0", 2)
    .map((text) => postgres.stringToUTF8OnStack(text))
  setConfigOption(name, value, backendContext, clientSource)
  postgres.stackRestore(stack)
}

const serve = async (database: Pglite.PGlite, { orphanMillis, tables }: EngineOptions): Promise<never> => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- PGlite declares only a part of what its module has
  const postgres = database.Module as unknown as Postgres
  const { forgetTables } = mountConsole(postgres, tables)
  const context = createContext({})
  const script = new Script("run()")
  for (;;) {
    send("Z")
    const { body, type } = receive()
    if (type === "D") {
      setDefault(postgres, body)
      continue
    }
    forgetTables()
    context["run"] = () =>
      database.execProtocolRawStream(body, { syncToFs: false, onRawData: (bytes) => send("O", bytes) })
    await script.runInContext(context, { timeout: orphanMillis })
  }
}

/** Only the types of browsers declare it. */
declare const WebAssembly: { compile(bytes: Uint8Array): Promise<object> }

const readImage = (file: string): Buffer<ArrayBuffer> => {
  // The single executable replaces this method of `fs`.
  const bytes = fs.readFileSync(file)
  return file.endsWith(".zst") ? zstdDecompressSync(bytes) : bytes
}

const main = async (): Promise<void> => {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the console of the same build wrote it
  const options = JSON.parse(process.argv[2] ?? "") as EngineOptions
  const fileOf = (name: string) => pathToFileURL(join(options.pgliteFolder, name))
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the package, or the build's copy of it
  const { PGlite } = (await import(fileOf("index.js").href)) as typeof Pglite
  const common = {
    pgliteWasmModule: await WebAssembly.compile(readImage(options.images.wasm)),
    fsBundle: new Blob([readImage(options.images.data)]),
    extensions: { file_fdw: fileOf("file_fdw.tar.gz") },
    startParams: [...PGlite.defaultStartParams, ...options.settings.flatMap((setting) => ["-c", setting])]
  }
  const { body, type } = receive()
  if (type === "L")
    return serve(
      await PGlite.create({ ...common, loadDataDir: new Blob([body], { type: "application/x-gzip" }) }),
      options
    )
  const database = await PGlite.create({ ...common, initDbStartParams: ["--wal-segsize=1"] })
  for (const statement of body.toString().split("\0")) await database.exec(statement)
  send("S", await (await database.dumpDataDir("gzip")).bytes())
}

const crash = (error: unknown): never => {
  // Node would print the line of the error, and PGlite's lines are 400 kB long.
  writeSync(2, error instanceof Error ? error.message : JSON.stringify(error))
  process.exit(1)
}

process.on("uncaughtException", crash)
await main().catch(crash)
