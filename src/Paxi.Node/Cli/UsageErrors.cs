using System.CommandLine;
using System.CommandLine.Parsing;

namespace Paxi.Node.Cli;

/// <summary>Formats a parse error as one line: the subcommand, the argument, valid values and a help hint.</summary>
internal static class UsageErrors
{
    /// <summary>The line to print, or null when the command line is good.</summary>
    public static string? Find(ParseResult parsed, CliContext context)
    {
        if (FindAmbiguousOption(parsed, context) is { } ambiguous)
        {
            return ambiguous;
        }

        if (parsed.Action is not System.CommandLine.Invocation.ParseErrorAction && parsed.Errors.Count == 0)
        {
            return parsed.CommandResult.Command is Subcommand good ? FindStrayOption(parsed, good, context) : null;
        }

        if (parsed.CommandResult.Command is not Subcommand subcommand)
        {
            return DescribeRoot(parsed, context);
        }

        return FindStrayOption(parsed, subcommand, context) ?? $"{context.NameOf(subcommand.Name)}: {Describe(parsed, subcommand)}; see {context.NameOf(subcommand.Name)} --help";
    }

    /// <summary>
    /// Finds a word that the parser would remove from another program's command line, as in <c>lock a ./job -h db</c>.
    /// </summary>
    public static string? FindAmbiguousOption(ParseResult parsed, CliContext context)
    {
        if (parsed.CommandResult.Command is not Subcommand { OtherCommand: { } other } subcommand
            || parsed.GetResult(other) is not { Tokens: [var program, ..] })
        {
            return null;
        }

        var name = context.NameOf(subcommand.Name);
        var taken = parsed.Tokens.SkipWhile(token => !ReferenceEquals(token, program))
            .FirstOrDefault(static token => token.Type is TokenType.Option or TokenType.DoubleDash);
        return taken is null ? null
            : $"{name}: {Inputs.Quote(taken.Value)} could belong to {name} or to {Inputs.Quote(program.Value)}; "
                + $"put the options of {name} first, then --, and then {other.Name}; see {name} --help";
    }

    /// <summary>A misspelt option would otherwise be taken for a value: <c>put key --jsn</c>.</summary>
    private static string? FindStrayOption(ParseResult parsed, Subcommand subcommand, CliContext context)
    {
        if (parsed.Tokens[0].Type != TokenType.Command)
        {
            return CommandFirst(parsed.Tokens[0].Value);
        }

        foreach (var (before, token) in parsed.Tokens.Zip(parsed.Tokens.Skip(1)))
        {
            if (token.Type == TokenType.DoubleDash)
            {
                return null;
            }

            if (token.Type == TokenType.Argument && token.Value.Length > 2 && token.Value.StartsWith("--", StringComparison.Ordinal))
            {
                var name = token.Value.Split('=')[0];
                if (before.Type == TokenType.Option && OptionNames(subcommand).Contains(name)
                    && subcommand.Options.FirstOrDefault(option => option.Name == before.Value && option.ValueType != typeof(bool)) is { } bare)
                {
                    return $"{context.NameOf(subcommand.Name)}: {bare.Name} needs a value: {bare.Description}; see {context.NameOf(subcommand.Name)} --help";
                }

                // Only a key, a value or a file name may begin with a hyphen.
                var way = subcommand.Arguments.Any(static argument => argument.ValueType == typeof(string))
                    ? "put a separate -- before a value that begins with --"
                    : $"it takes {string.Join(", ", OptionNames(subcommand))}";
                return $"{context.NameOf(subcommand.Name)}: there is no option {Inputs.Quote(name)}{Suggest(name, OptionNames(subcommand))}; {way}; see {context.NameOf(subcommand.Name)} --help";
            }
        }

        return null;
    }

    private static string Describe(ParseResult parsed, Subcommand subcommand)
    {
        var error = parsed.Errors[0];
        switch (error.SymbolResult)
        {
            case ArgumentResult { Tokens.Count: 0 } missing:
                return $"{missing.Argument.Name} is missing: {missing.Argument.Description}";
            case OptionResult { Tokens.Count: 0, IdentifierToken: null } required:
                return $"{required.Option.Name} is missing: {required.Option.Description}";
            case OptionResult { Tokens.Count: 0 } bare:
                return $"{bare.Option.Name} needs a value: {bare.Option.Description}";
            case OptionResult { IdentifierTokenCount: > 1 } twice:
                return $"{twice.Option.Name} is given {twice.IdentifierTokenCount} times; once is enough";
            case CommandResult when parsed.UnmatchedTokens.Count > 0:
                var names = string.Join(' ', subcommand.Arguments.Select(argument => argument.Name));
                return $"unexpected argument {Inputs.Quote(parsed.UnmatchedTokens[0])}: the command takes "
                    + (names.Length == 0 ? "no argument" : names);
            default:
                return error.Message.ReplaceLineEndings(" ");
        }
    }

    private static string DescribeRoot(ParseResult parsed, CliContext context)
    {
        if (parsed.UnmatchedTokens.Count == 0)
        {
            return "paxi: a command is missing; see paxi --help";
        }

        var word = parsed.UnmatchedTokens[0];
        var names = parsed.RootCommandResult.Command.Subcommands.Select(subcommand => subcommand.Name).ToArray();
        if (word.StartsWith('-'))
        {
            return CommandFirst(word);
        }

        var suggestion = Suggest(word.ToLowerInvariant(), names);
        return context.InShell
            ? $"there is no command {Inputs.Quote(word)}{suggestion}; help lists them"
            : "paxi: there is no command "
                + $"{Inputs.Quote(word)}{(suggestion.Length > 0 ? suggestion : $"; use {Inputs.OneOf(names)}")}; see "
                + "paxi --help";
    }

    private static string CommandFirst(string option) =>
        $"paxi: put the command before {Inputs.Quote(option)}; see paxi --help";

    private static IEnumerable<string> OptionNames(Subcommand subcommand) =>
        subcommand.Options.Where(option => !option.Hidden).Select(option => option.Name).Append("--help");

    private static string Suggest(string word, IEnumerable<string> known)
    {
        var best = known.Select(name => (Name: name, Distance: Distance(word, name))).MinBy(candidate => candidate.Distance);
        return best.Name is not null && best.Distance <= Math.Max(1, best.Name.TrimStart('-').Length / 3) ? $"; did you mean {best.Name}?" : "";
    }

    /// <summary>Levenshtein's distance, with a swap of neighbours as one step.</summary>
    private static int Distance(string left, string right)
    {
        var table = new int[left.Length + 1, right.Length + 1];
        for (var row = 0; row <= left.Length; row++)
        {
            for (var column = 0; column <= right.Length; column++)
            {
                if (row == 0 || column == 0)
                {
                    table[row, column] = row + column;
                    continue;
                }

                var change = table[row - 1, column - 1] + (left[row - 1] == right[column - 1] ? 0 : 1);
                var best = Math.Min(change, Math.Min(table[row - 1, column], table[row, column - 1]) + 1);
                if (row > 1 && column > 1 && left[row - 1] == right[column - 2] && left[row - 2] == right[column - 1])
                {
                    best = Math.Min(best, table[row - 2, column - 2] + 1);
                }

                table[row, column] = best;
            }
        }

        return table[left.Length, right.Length];
    }
}
