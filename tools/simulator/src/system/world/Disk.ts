/** Files in memory. A power cut keeps only the contents and the names that were synced. */
import { dirname } from "node:path"

/** A file, whatever its name. */
export interface File {
  text: string
  syncedText: string
}

/** The disk of one machine. Every directory exists. */
export class Disk {
  /** The files by path. */
  files = new Map<string, File>()
  /** Until this true time, no operation ends. */
  stalledUntilMillis = 0
  /** While it is, no file can be created or replaced. */
  isFull = false
  readonly #synced = new Map<string, File>()

  /** Throws `ENOENT` if there is no such file. */
  find(path: string): File {
    const file = this.files.get(path)
    if (file !== undefined) return file
    throw Object.assign(new Error(`ENOENT: no such file or directory, open '${path}'`), { code: "ENOENT" })
  }

  /** Makes the file, or empties it. */
  create(path: string): File {
    if (this.isFull) throw Object.assign(new Error("ENOSPC: no space left on device"), { code: "ENOSPC" })
    const file = this.files.get(path) ?? { text: "", syncedText: "" }
    this.files.set(path, Object.assign(file, { text: "" }))
    return file
  }

  rename(from: string, to: string): void {
    this.files.set(to, this.find(from))
    this.files.delete(from)
  }

  /** Syncs the contents of a file, or the names in a directory. */
  sync(path: string): void {
    const file = this.files.get(path)
    if (file !== undefined) file.syncedText = file.text
    for (const name of this.#synced.keys()) if (dirname(name) === path) this.#synced.delete(name)
    for (const [name, named] of this.files) if (dirname(name) === path) this.#synced.set(name, named)
  }

  /** Changes a file for good, as from outside while the machine is off. Without a text, it deletes the file. */
  replace(path: string, text: string | undefined): void {
    if (text === undefined) this.files.delete(path)
    else this.files.set(path, { text, syncedText: text })
    this.sync(dirname(path))
  }

  losePower(): void {
    this.files = new Map(this.#synced)
    for (const file of this.files.values()) file.text = file.syncedText
  }
}
