using System.CommandLine;
using Paxi.Node.Common;

namespace Paxi.Node.Cli;

/// <summary>The options <c>--algorithm</c> and <c>--protocol</c>, which the benchmark program uses too.</summary>
internal sealed class ProtocolSelection
{
    /// <param name="algorithm">Accepts the built-in names. <c>--protocol</c> allows more.</param>
    public ProtocolSelection(Option<string?> algorithm)
    {
        Algorithm = algorithm;
        var builtIn = algorithm.CustomParser!;
        algorithm.CustomParser = result => result.GetResult(File) is null ? builtIn(result) : result.Tokens[0].Value;
    }

    public Option<string?> Algorithm { get; }

    public Option<string?> File { get; } =
        Inputs.Word("--protocol", "FILE", "a DLL with your own protocol; if it has several, --algorithm selects one");

    /// <summary>Loads the file, if one is given.</summary>
    /// <returns>The names of its protocols.</returns>
    /// <exception cref="Actors.Configuration.ConfigurationException">The file cannot be loaded.</exception>
    public IReadOnlyList<string> Load(ParseResult parsed) =>
        parsed.GetValue(File) is { } file ? KnownProtocols.Load(file) : [];

    /// <summary>Loads the file, and returns the selected protocol's name; null without either option.</summary>
    /// <exception cref="Actors.Configuration.ConfigurationException">The file cannot be loaded.</exception>
    /// <exception cref="UsageException">The options select no protocol of the file, and no built-in one.</exception>
    public string? Read(ParseResult parsed)
    {
        var (names, file) = (Load(parsed), parsed.GetValue(File));
        return parsed.GetValue(Algorithm) switch
        {
            null when names.Count > 1 => throw new UsageException(
                $"{file} has {names.Count} protocols; add --algorithm with {Inputs.OneOf(names)}"),
            null => names.Count == 0 ? null : names[0],
            var name when KnownProtocols.Named(name) is null => throw new UsageException(
                $"--algorithm is {Inputs.Quote(name)}, but {file} has only {string.Join(", ", names)}"),
            var name => name,
        };
    }
}
