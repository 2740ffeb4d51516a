// Quint as a library. Its command line takes seconds to start, and one check asks it dozens of times. These modules
// are not its public interface: this file is the one to look at when the pinned version changes.
import { createRequire } from 'node:module'
import { fileURLToPath } from 'node:url'

const part = name => createRequire(import.meta.url)(`@informalsystems/quint/dist/src/${name}.js`)
const commands = part('cliCommands')
const { toExpr } = part('cliHelpers')
const { newRng } = part('rng')
const { Evaluator } = part('runtime/impl/evaluator')
const { newTraceRecorder } = part('runtime/trace')

export const SPEC = fileURLToPath(new URL('..', import.meta.url))
export const INVARIANTS = ['agreement', 'chosenStays', 'oneBatchPerBallot']

function unwrap(result) {
  if (result.isRight()) return result.value
  const { message, msg, stage } = result.value
  const error = stage?.errors[0]
  const place = error?.locs[0] ? `${error.locs[0].source}:${error.locs[0].start.line + 1}: ` : ''
  throw new Error(`Quint: ${place}${error?.explanation ?? message ?? msg}`)
}

/** Parses a file with what it imports; `text` stands in for its content. */
export async function parse(path, text) {
  const loaded = text === undefined
    ? unwrap(await commands.load({ input: path }))
    : { args: { input: path }, path, sourceCode: new Map([[path, text]]), warnings: [] }
  return unwrap(await commands.parse(loaded))
}

export const typecheck = async parsed => unwrap(await commands.typecheck(parsed))

/** A module and its present state, as in Quint's REPL. Actions and predicates are given as text. */
export class Machine {
  #stage
  #evaluator
  #expressions = new Map()

  constructor(parsed, main, seed = 1) {
    const rng = newRng(BigInt(seed))
    this.#stage = { ...parsed, args: { main } }
    this.#evaluator = new Evaluator(parsed.resolver.table, newTraceRecorder(0, rng, 1), rng)
  }

  #compile(text) {
    if (!this.#expressions.has(text)) this.#expressions.set(text, unwrap(toExpr(this.#stage, text)))
    return this.#expressions.get(text)
  }

  holds(predicate) {
    return unwrap(this.#evaluator.evaluate(this.#compile(predicate))).value === true
  }

  /** False, and the state stays, when the action is not enabled. */
  take(action) {
    const isEnabled = this.holds(action)
    if (isEnabled) this.#evaluator.shift()
    return isEnabled
  }

  /** `quint run`. A violation ends it, and `seed` is that of its trace. `reached` counts traces for each witness. */
  run({ invariants, witnesses = [], traces, steps }) {
    const [init, step, invariant, ...observed] =
      ['init', 'step', invariants.join(' and '), ...witnesses].map(text => this.#compile(text))
    const outcome = this.#evaluator.simulate(init, step, invariant, observed, [], traces, steps, 1)
    if (outcome.errors.length > 0) throw new Error(`Quint: ${outcome.errors[0].message}`)
    return {
      isViolated: outcome.status === 'violation',
      seed: `0x${outcome.bestTraces[0].seed.toString(16)}`,
      length: outcome.bestTraces[0].states.length - 1,
      traces: outcome.samples,
      reached: outcome.observingTraces,
    }
  }
}
