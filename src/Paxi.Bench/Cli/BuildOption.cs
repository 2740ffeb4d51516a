using System.CommandLine;
using Paxi.Bench.Processes;
using Paxi.Node.Common;

namespace Paxi.Bench.Cli;

/// <summary>The option <c>--paxi</c> of every command that starts <c>paxi server</c>.</summary>
internal sealed class BuildOption : Option<string?>
{
    public BuildOption(bool takesSeveral = false)
        : base("--paxi")
    {
        HelpName = takesSeveral ? "FILE,FILE" : "FILE";
        Description = "the paxi executable or paxi.dll that runs the replicas"
            + $"{(takesSeveral ? "; several builds take turns" : "")} (default: {PaxiBuild.Included.Label})";
    }

    /// <returns>Null if the option is absent.</returns>
    /// <exception cref="UsageException">The file is not a build of <c>paxi</c>.</exception>
    public PaxiBuild? Read(ParseResult parsed) => parsed.GetValue(this) is { } file ? PaxiBuild.Locate(file) : null;

    /// <exception cref="UsageException">A file is not a build of <c>paxi</c>.</exception>
    public PaxiBuild[] ReadSeveral(ParseResult parsed) =>
        parsed.GetValue(this) is { } files ? [.. files.Split(',').Select(PaxiBuild.Locate)] : [PaxiBuild.Included];
}
