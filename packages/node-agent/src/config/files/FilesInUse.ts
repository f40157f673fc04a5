import { Context } from "effect"

/** The paths, or the texts, of files that are used together. */
export type FileSet = { readonly [Role in "ca" | "cert" | "key" | "tokens"]?: string | undefined }

export interface FollowedFiles {
  readonly paths: FileSet
  /** Undefined if the files have never been usable. */
  readonly texts: FileSet | undefined
  /** Why the files on the disk are not the ones in use. */
  readonly error: string | undefined
}

/** The files that an agent follows, by their configuration key. */
export const FilesInUse = Context.Reference<Map<string, () => FollowedFiles> | undefined>(
  "@coterie/node-agent/runtime/credentials/FilesInUse",
  { defaultValue: () => undefined }
)
