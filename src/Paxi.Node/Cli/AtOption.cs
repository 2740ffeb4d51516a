using System.CommandLine;
using Paxi.Actors.Configuration;
using Paxi.Node.Configuration;
using Paxi.Remoting.Discovery;

namespace Paxi.Node.Cli;

/// <summary>
/// <c>--at</c>, and which deployment a client means: that of <c>--at</c> or <c>--config</c>, else that of the variable,
/// else that of the file in the current directory, else the one that <see cref="LocalLookup"/> finds.
/// </summary>
internal static class AtOption
{
    public const string Name = "--at";
    public const string Variable = "PAXI_AT";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public static Option<string?> Create() => Inputs.Word(Name, "ADDRESS",
        $"get the configuration from a running replica instead of a file: {Contact.Forms} (default: {Variable}). "
        + $"{Variable} takes precedence over {PaxiSettings.DefaultFile}, but not over --config");

    /// <summary>Whom to ask; null when a file is meant.</summary>
    /// <param name="variable">The value of <see cref="Variable"/>; an empty one is none.</param>
    /// <exception cref="UsageException">Both options are given.</exception>
    /// <exception cref="ConfigurationException">It is no address.</exception>
    public static DiscoveryClient? Choose(
        string? at, string? config, string? variable, TimeSpan? patience = null, SettingsOverrides? credentials = null)
    {
        return (at, config) switch
        {
            (not null, not null) => throw new UsageException("--at and --config cannot be used together"),
            (not null, null) => Ask(Name, at),
            (null, null) when !string.IsNullOrWhiteSpace(variable) => Ask(Variable, variable),
            _ => null,
        };

        DiscoveryClient Ask(string option, string text) => new(
            option, Contact.ParseList(option, text, anySystem: true), patience ?? Patience,
            MachineSettings.Load(null, credentials ?? SettingsOverrides.None));
    }
}
