using System.CommandLine;
using Paxi.Actors;
using Paxi.Actors.Configuration;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>Tab completion of subcommands, options and their values, replica IDs, and recently used keys.</summary>
internal sealed class ShellCompletion(RootCommand root, PaxiSettings settings)
{
    private const int MaxKeys = 200;

    private readonly List<string> _keys = [];

    public static IReadOnlyList<string> OwnWords { get; } = ["help", "exit"];

    /// <summary>Remembers the key that a command line names.</summary>
    public void Remember(IReadOnlyList<string> words)
    {
        var command = words.Count > 1 ? Find(words[0]) : null;
        if (command?.Arguments.FirstOrDefault()?.Name != "KEY" || words[1].StartsWith('-'))
        {
            return;
        }

        _keys.Remove(words[1]);
        _keys.Insert(0, words[1]);
        if (_keys.Count > MaxKeys)
        {
            _keys.RemoveAt(MaxKeys);
        }
    }

    public Completions Complete(string line, int cursor)
    {
        var start = cursor;
        while (start > 0 && !char.IsWhiteSpace(line[start - 1]))
        {
            start--;
        }

        var typed = line[start..cursor];
        IReadOnlyList<string> before;
        try
        {
            before = ShellWords.Split(line[..start]);
        }
        catch (UsageException)
        {
            // Text inside quotes is not completed.
            return new Completions(start, []);
        }

        return new Completions(start, [.. Candidates(before, typed).Where(word => word.StartsWith(typed, StringComparison.Ordinal)).Distinct()]);
    }

    private IEnumerable<string> Candidates(IReadOnlyList<string> before, string typed)
    {
        if (before.Count == 0 || (before.Count == 1 && before[0] == "help"))
        {
            return Subcommands.Select(command => command.Name).Concat(before.Count == 0 ? OwnWords : []);
        }

        if (Find(before[0]) is not { } command)
        {
            return [];
        }

        if (command.Options.FirstOrDefault(option => option.Name == before[^1] && option.Arity.MaximumNumberOfValues > 0) is { } valued)
        {
            return ValuesOf(valued);
        }

        if (typed.StartsWith('-'))
        {
            return command.Options.Where(option => !option.Hidden && !before.Contains(option.Name)
                && option.Name is not ("--config" or AtOption.Name)).Select(option => option.Name).Append("--help");
        }

        return ValuesOf(ArgumentAt(command, Positional(command, before)));
    }

    private IEnumerable<Subcommand> Subcommands =>
        root.Subcommands.OfType<Subcommand>().Where(command => command.InShell);

    private Subcommand? Find(string name) =>
        Subcommands.FirstOrDefault(command => command.Name == name || command.Aliases.Contains(name));

    /// <summary>Counts the positional arguments before the cursor.</summary>
    private static int Positional(Subcommand command, IReadOnlyList<string> before)
    {
        var count = 0;
        for (var index = 1; index < before.Count; index++)
        {
            if (command.Options.FirstOrDefault(option => option.Name == before[index]) is { } option)
            {
                index += option.Arity.MaximumNumberOfValues > 0 ? 1 : 0;
            }
            else
            {
                count++;
            }
        }

        return count;
    }

    private static Argument? ArgumentAt(Subcommand command, int index) =>
        index < command.Arguments.Count ? command.Arguments[index]
        : command.Arguments.Count > 0 && command.Arguments[^1].Arity.MaximumNumberOfValues > 1 ? command.Arguments[^1]
        : null;

    private IEnumerable<string> ValuesOf(Symbol? symbol) => symbol switch
    {
        Argument { Name: "KEY" } => _keys.Select(ShellWords.Quote),
        Argument argument when argument.ValueType == typeof(ReplicaId) || argument.ValueType == typeof(ReplicaId[]) => Ids,
        Option { Name: "--id" } => Ids,
        Option or Argument { Name: "ACTION" } =>
            symbol.GetCompletions(System.CommandLine.Completions.CompletionContext.Empty).Select(item => item.Label),
        _ => [],
    };

    private IEnumerable<string> Ids => settings.Ids.Select(id => id.ToString());
}
