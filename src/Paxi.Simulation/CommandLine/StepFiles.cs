using System.Globalization;
using System.Text;
using Paxi.Actors.Journal;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Simulation;

namespace Paxi.TestKit.CommandLine;

/// <summary>Implements <c>--steps DIR</c>: writes each run's steps to <c>ALGORITHM-SEED.jsonl</c>.</summary>
internal static class StepFiles
{
    /// <summary>Runs a seed; without a directory nothing is written.</summary>
    /// <exception cref="StepFileException">The protocol has no slots, or the file cannot be written.</exception>
    public static RunReport Run(IProtocol protocol, RunOptions options, string? directory)
    {
        if (directory is null)
        {
            return SimulationRun.Run(protocol, options);
        }

        if (protocol.Promises.Order != CommandOrder.Slots)
        {
            throw new StepFileException(
                $"--steps needs a protocol that decides slots, such as paxos; {protocol.Name} has none");
        }

        // Buffer the steps until the run ends. A write error during the run would count as the failure of a role.
        using var steps = new StringWriter(CultureInfo.InvariantCulture) { NewLine = "\n" };
        var report = SimulationRun.Run(protocol, options with { Steps = steps });
        Save(directory, FormattableString.Invariant($"{protocol.Name}-{options.Seed}.jsonl"), steps.GetStringBuilder());
        return report with { Options = options };
    }

    private static void Save(string directory, string name, StringBuilder steps)
    {
        try
        {
            Directory.CreateDirectory(directory);
            ReplacedFile.WriteText(Path.Combine(directory, name), file => file.Write(steps));
        }
        catch (Exception problem) when (problem is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new StepFileException(
                $"--steps must be a directory that can be written; {problem.Message.ReplaceLineEndings(" ")}");
        }
    }
}

/// <summary>The steps cannot be written; the message is one line.</summary>
internal sealed class StepFileException(string message) : Exception(message);
