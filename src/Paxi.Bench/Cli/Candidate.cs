using Paxi.Bench.Cli;
using Paxi.Node.Cli;

namespace Paxi.Bench.Runs;

/// <summary>One of those that are compared.</summary>
internal sealed record Candidate(string Name, LocalSpec Spec)
{
    /// <summary>How it may be written; also for help.</summary>
    public const string Forms = "ALGORITHM, ALGORITHM:OPTIONS (for example \"paxos:--journal disk\"), "
        + "NAME=ALGORITHM:OPTIONS, or @FILE to read one of these from a file";

    /// <param name="common">What holds for all of them.</param>
    /// <exception cref="UsageException">The algorithm or an option does not exist or does not fit.</exception>
    public static Candidate Parse(string text, LocalSpec common, LocalOptions options)
    {
        var written = CandidateText.Parse(text, command => options.AddTo(command, hasAlgorithm: false));
        var spec = options.Read(written.Options, common);
        return new Candidate(
            written.Name ?? written.Text.Trim(), (spec with { Algorithm = written.KnownAlgorithm() }).Checked());
    }
}
