using System.CommandLine;
using Paxi.Actors.Configuration;

namespace Paxi.Node.Cli;

/// <summary>
/// Translates the flags of the original Paxi, such as <c>-id=1.1</c>, for both programs. Only a command line that has
/// unrecognized words is translated, because <c>-id</c> is also a valid key or value.
/// </summary>
internal sealed class OriginalFlags
{
    private const string Server = "server";
    private const string Config = "--config";

    private readonly List<string> _arguments = [];
    private readonly List<string> _notes = [];
    private Command _command;
    private string? _error;
    private bool _isTranslated;
    private bool _runsAllReplicas;

    private OriginalFlags(Command command) => _command = command;

    /// <summary>The command line with this program's options.</summary>
    public IReadOnlyList<string> Arguments => _arguments;

    /// <param name="arguments">The command line.</param>
    /// <param name="parsed">The result of parsing it.</param>
    /// <param name="hasCluster">Whether the environment or a shell has selected a client's cluster.</param>
    /// <param name="directory">Where to look for configuration files; empty for the current directory.</param>
    public static OriginalFlags Translate(
        IReadOnlyList<string> arguments, ParseResult parsed, bool hasCluster, string directory = "")
    {
        var flags = new OriginalFlags(parsed.CommandResult.Command);
        if (parsed.UnmatchedTokens.Count == 0)
        {
            flags._arguments.AddRange(arguments);
        }
        else
        {
            flags.Read(new Queue<string>(arguments), parsed);
        }

        if (flags._runsAllReplicas)
        {
            flags.ReplaceServerWithUp(parsed.RootCommandResult.Command);
        }

        flags.AddDefaultFile(hasCluster, directory);
        return flags;
    }

    /// <summary>Prints which flags are ignored, or else the remedy for one that cannot be.</summary>
    /// <returns>Whether the command may run.</returns>
    public bool Report(string command, TextWriter error)
    {
        foreach (var line in _error is null ? _notes : [_error])
        {
            error.WriteLine($"{command}: {line}");
        }

        return _error is null;
    }

    private void Read(Queue<string> words, ParseResult parsed)
    {
        while (words.TryPeek(out var word) && word != "--")
        {
            words.Dequeue();
            if (Find(word.Split('=')[0]) is { } option)
            {
                Copy(word, option, words);
            }
            else if (word == "-help" && parsed.UnmatchedTokens.Contains(word))
            {
                _arguments.Add("--help");
            }
            else if (word.StartsWith('-') && TryTranslate(word, words))
            {
                _isTranslated = true;
            }
            else
            {
                _arguments.Add(word);
            }
        }

        _arguments.AddRange(words);
    }

    /// <summary>Copies an option together with its value, which may look like a flag.</summary>
    private void Copy(string word, Option option, Queue<string> rest)
    {
        _arguments.Add(word);
        var needsValue = option.Arity.MinimumNumberOfValues > 0 && !word.Contains('=', StringComparison.Ordinal);
        if (needsValue && rest.TryDequeue(out var value))
        {
            _arguments.Add(value);
        }
    }

    private bool TryTranslate(string word, Queue<string> rest)
    {
        var parts = word.Split('=', 2);
        var name = parts[0].TrimStart('-');
        if (name is "id" or "config" or "algorithm" && Find($"--{name}") is { } option)
        {
            Copy($"--{word.TrimStart('-')}", option, rest);
            return true;
        }

        if (name == "bconfig" && Find("--workload") is { } workload && _command.Name == "run")
        {
            Copy(workload.Name + word[parts[0].Length..], workload, rest);
            return true;
        }

        // Only these commands have a counterpart in the original.
        if (_command.Name is not (Server or "up" or "shell" or "run"))
        {
            return false;
        }

        // A misplaced option of this program must remain an error, and none of them has an underscore.
        if (word.StartsWith("--", StringComparison.Ordinal) && !name.Contains('_', StringComparison.Ordinal))
        {
            return false;
        }

        var value = parts.ElementAtOrDefault(1);
        if (name is "sim" or "simulation" && _command.Name == Server)
        {
            _runsAllReplicas = value?.ToLowerInvariant() is null or "true" or "t" or "1";
            return _runsAllReplicas || value?.ToLowerInvariant() is "false" or "f" or "0";
        }

        // The original's scripts spell out these defaults, which are the same here.
        if ((name, value) is ("adaptive", "true") or ("ephemeral_leader", "false"))
        {
            return true;
        }

        if (RemedyFor(name) is { } remedy)
        {
            _error ??= $"{parts[0]} is a flag of the original Paxi; remove it, and {remedy}";
            return true;
        }

        if (WhyIgnored(name) is not { } reason || (value is null && !rest.TryDequeue(out value)))
        {
            return false;
        }

        if (name == "log_level" && Find("--log-level") is { } level)
        {
            _arguments.AddRange([level.Name, value.ToLowerInvariant()]);
        }
        else
        {
            _notes.Add($"{parts[0]} is ignored: {reason}");
        }

        return true;
    }

    private static string? WhyIgnored(string flag) => flag switch
    {
        "log_dir" => "messages go to standard output and standard error, which you can redirect to a file",
        "log_level" => "this command has no log",
        "transport" => "replicas always use TCP",
        "algorithm" => "a client uses the protocol of its cluster",
        "id" => "this command uses all replicas; pass --id to commands such as get and put",
        _ => null,
    };

    /// <summary>Ignoring these flags would run another experiment than the user intends.</summary>
    private static string? RemedyFor(string flag)
    {
        return flag switch
        {
            "fz" => Setting("\"grid\": { \"fz\": N }"),
            "adaptive" => Setting("\"steal\": { \"adaptive\": false }") + " to turn it off",
            "ephemeral_leader" => Setting("\"ephemeral-leader\": true"),
            "read" or "pqr" => Setting("\"read\": \"MODE\"") + ", where MODE is leader, quorum or any",
            "master" => "name a file with --config, or a running replica with --join (servers) or --at (clients)",
            "load" => "use paxi-bench run --preload, which writes every key before the run",
            _ => null,
        };

        static string Setting(string json) => $"add \"paxi\": {{ {json} }} to the configuration file";
    }

    private void ReplaceServerWithUp(Command root)
    {
        _command = root.Subcommands.First(static command => command.Name == "up");
        _arguments[_arguments.IndexOf(Server)] = _command.Name;
        var id = IndexOf("--id");
        if (id >= 0)
        {
            _arguments.RemoveRange(id, _arguments[id] == "--id" && id + 1 < _arguments.Count ? 2 : 1);
        }
    }

    private void AddDefaultFile(bool hasCluster, string directory)
    {
        // The other commands work without any file, so a config.json that happens to be there must not redirect them.
        var isLikeOriginal = _command.Name == Server || (_command.Name == "run" && IndexOf("--id") >= 0);
        if (!_isTranslated && !isLikeOriginal)
        {
            return;
        }

        var readsFile = Find(AtOption.Name) is null ? _command.Name is Server or "up" : !hasCluster;
        string[] alternatives = [Config, AtOption.Name, "--address", "--help", "-h"];
        if (!readsFile || alternatives.Any(option => IndexOf(option) >= 0))
        {
            return;
        }

        var file = Path.Combine(directory, OriginalConfiguration.DefaultFile);
        if (!Path.Exists(Path.Combine(directory, PaxiSettings.DefaultFile)) && OriginalConfiguration.IsAt(file))
        {
            _arguments.InsertRange(1, [Config, file]);
        }
    }

    private int IndexOf(string option) => _arguments.FindIndex(word => word.Split('=', ':')[0] == option);

    private Option? Find(string name) => _command.Options.FirstOrDefault(option => option.Name == name);
}
