/** `runnel completion` prints a script that completes command lines in a shell. */
import { Argument } from 'commander';
import { json } from '../../common/text.ts';
import type { LocalVerb } from '../local/local-verbs.ts';

/**
 * Each script asks `runnel __complete` for the words that fit, so it never ages. The words of the command line go there
 * as they are: no shell reads them as code. `:files` asks for the names of files.
 */
const scripts = {
  bash: `_runnel() {
  local line current=\${COMP_WORDS[COMP_CWORD]}
  COMPREPLY=()
  [[ $current == = ]] && current=
  while IFS= read -r line; do
    if [[ $line == :files ]]; then
      compopt -o filenames 2>/dev/null
      while IFS= read -r line; do COMPREPLY+=("$line"); done < <(compgen -f -- "$current")
      return
    fi
    COMPREPLY+=("\${line%%$'\\t'*}")
  done < <("\${COMP_WORDS[0]/#\\~/$HOME}" __complete "\${COMP_WORDS[@]:1:COMP_CWORD}" 2>/dev/null)
}
complete -F _runnel runnel
`,
  zsh: `#compdef runnel
_runnel() {
  local line
  local -a found
  while IFS= read -r line; do
    if [[ $line == :files ]]; then
      compset -P '*='
      _files
      return
    fi
    found+=("\${\${line%%$'\\t'*}//:/\\\\:}:\${line#*$'\\t'}")
  done < <("\${words[1]/#\\~/$HOME}" __complete "\${(@)words[2,CURRENT]}" 2>/dev/null)
  _describe runnel found
}
if [[ $funcstack[1] == _runnel ]]; then _runnel "$@"; else compdef _runnel runnel; fi
`,
  fish: `function __runnel_complete
  set -l words (commandline -opc)
  set -l current (commandline -ct)
  set -l program (string replace -r '^~' $HOME -- $words[1])
  set -l found ($program __complete $words[2..-1] "$current" 2>/dev/null)
  if test "$found[1]" = :files
    __fish_complete_path (string replace -r '^--[a-z-]+=' '' -- "$current")
  else
    string join -- \\n $found
  end
end
complete -c runnel -f -a '(__runnel_complete)'
`,
} as const;

type Shell = keyof typeof scripts;

export const completionVerb: LocalVerb = {
  words: 'completion',
  summary: 'Print a script that completes commands, options and values in a shell',
  description:
    'Put one of these lines into the file that your shell reads at its start:\n\n' +
    '    eval "$(runnel completion bash)"    # ~/.bashrc\n' +
    '    eval "$(runnel completion zsh)"     # ~/.zshrc, after compinit\n' +
    '    runnel completion fish | source     # ~/.config/fish/config.fish',
  example: 'runnel completion bash',
  args: [new Argument('<shell>', 'Shell that reads the script').choices(Object.keys(scripts))],
  options: [],
  async run({ args: [shell], json: asJson, surroundings }) {
    const script = scripts[shell as Shell];
    surroundings.out(asJson ? `${json({ shell, script })}\n` : script);
  },
};
