// The planted mistakes are the rows of the table in README.md: each replaces a piece of text in a copy of the
// specification, which so has no switches for them.
import { mkdirSync, readFileSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { SPEC, parse } from './quint.mjs'

const textOf = file => readFileSync(join(SPEC, file), 'utf8')

export const MISTAKES = textOf('README.md').split('\n').filter(line => /^\| \w+ `\w+` \|/.test(line)).map(line => {
  const [, where, name, right, wrong, invariant, trace] = line.replaceAll('`', '').split('|').map(cell => cell.trim())
  const [spec, model] = where.split(' ')
  return { spec, model, name, right, wrong, invariant, trace }
})

/** The random traces of the specification with that mistake, parsed from a copy in `directory`. */
export function plant({ spec, right, wrong }, directory) {
  const targets = ['ballots.qnt', `${spec}.qnt`]
  const places = targets.map(textOf).join('\n').split(right).length - 1
  if (places !== 1) throw new Error(`"${right}" must stand once in ${targets.join(' and ')}; it does ${places} times`)
  mkdirSync(directory, { recursive: true })
  for (const file of readdirSync(SPEC).filter(name => name.endsWith('.qnt'))) {
    writeFileSync(join(directory, file), targets.includes(file) ? textOf(file).replace(right, wrong) : textOf(file))
  }
  return parse(join(directory, `${spec}_random.qnt`))
}
