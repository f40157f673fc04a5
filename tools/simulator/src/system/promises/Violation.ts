/** A broken promise. */
export interface Violation {
  readonly rule: string
  /** True time in ms. */
  readonly at: number
  readonly detail: string
}
