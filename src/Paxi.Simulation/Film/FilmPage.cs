using System.Globalization;
using Paxi.Actors.Replicas;
using Paxi.TestKit.Checks;
using Paxi.TestKit.Simulation;
using Paxi.TestKit.Transcripts;
using Paxi.TestKit.World;

namespace Paxi.TestKit.Film;

/// <summary>
/// An animated replay of a run: one self-contained page with replicas as lanes and messages as arrows.
/// </summary>
public sealed class FilmPage
{
    /// <summary>
    /// The maximum number of steps. A longer run keeps its last steps. A message takes two: it is sent, and then
    /// arrives or is lost.
    /// </summary>
    public const int MaxSteps = FilmReel.MaxSteps;

    /// <summary>The maximum total characters of text in the steps.</summary>
    public const int MaxCharacters = FilmReel.MaxCharacters;

    private readonly FilmReel _reel;
    private readonly FilmHeading _heading;

    private FilmPage(FilmReel reel, FilmHeading heading, string? failure)
    {
        (_reel, _heading, Failure) = (reel, heading, failure);
        FailureTrace.MarkCarriers(reel);
        Explanation = failure is null ? [] : FailureTrace.Of(reel);
    }

    /// <summary>The whole page.</summary>
    public string Html => field ??= Resource("film.html")
        .Replace("/*style*/", Resource("film.css"), StringComparison.Ordinal)
        .Replace("/*script*/", Resource("film.js"), StringComparison.Ordinal)
        .Replace("/*film*/", _reel.Encode(_heading), StringComparison.Ordinal);

    /// <summary>
    /// The steps that led to the <see cref="Failure"/>, as lines of text: who led, voted and decided in its slot, or
    /// the last leaders if it has no slot. Empty if the run violated no property.
    /// </summary>
    public IReadOnlyList<string> Explanation { get; }

    /// <summary>A one-line description of the violated property, or null if the run violated none.</summary>
    public string? Failure { get; }

    /// <summary>
    /// Runs a seed, exactly as <see cref="SimulationRun.Run(IProtocol, RunOptions)"/> does, and films it.
    /// Unless the run fails, this also simulates an idle cluster, to find the periodic messages that the page hides.
    /// </summary>
    /// <param name="protocol">The protocol, which may have bugs.</param>
    /// <param name="options">The seed and the size; those of a <see cref="RunReport"/> repeat its run.</param>
    /// <param name="note">A note below the title, such as the command that repeats the run.</param>
    /// <exception cref="ArgumentException">An option or a setting is out of range; the message is one line.</exception>
    public static FilmPage OfRun(IProtocol protocol, RunOptions options, string note = "")
    {
        ArgumentNullException.ThrowIfNull(protocol);
        ArgumentNullException.ThrowIfNull(options);
        var reel = new FilmReel();
        var report = SimulationRun.Film(protocol, options, reel);
        if (report.Linearizability?.Fragment.FirstOrDefault(static item => item.IsImpossible)?.Operation
            is { End: { } end } impossible)
        {
            reel.Culprit = reel.Steps.FirstOrDefault(step => step.Kind == StepKind.Answer
                && step.Ticks >= end / TimeSpan.NanosecondsPerTick
                && step.Client == impossible.Client)?.Number;
        }

        // A lost or late heartbeat can be the cause of a violation, so the film of a failed run hides nothing.
        if (report.Violation is null)
        {
            PeriodicMessages.Mark(reel, PeriodicMessages.FindTypes(protocol, report));
        }

        var title = string.Create(CultureInfo.InvariantCulture, $"{protocol.Name}, seed {options.Seed}");
        var failure = report.Violation?.ToString();
        var verdict = failure ?? (report.Undecided is { } why ? $"undecided: {why}" : "passed");
        return new FilmPage(reel, new FilmHeading(title, note, verdict, []), failure);
    }

    /// <summary>
    /// Runs and films a transcript up to the first command that violates a property. Expected outputs are not compared.
    /// </summary>
    /// <param name="text">The transcript.</param>
    /// <param name="find">Finds a protocol by name, or throws <see cref="ArgumentException"/>.</param>
    /// <exception cref="Exception">A line is not understood, or there is no <c>start</c>.</exception>
    public static FilmPage OfTranscript(string text, Func<string, IProtocol> find)
    {
        ArgumentNullException.ThrowIfNull(text);
        var steps = TranscriptFile.Parse(text).Steps;
        var reel = new FilmReel();
        FilmRecorder? recorder = null;
        string? failure = null;
        var (algorithm, prose) = ("", "");
        using var interpreter = new TranscriptInterpreter(find)
        {
            Starting = cluster => (recorder, algorithm) = (new FilmRecorder(cluster, reel), cluster.Protocol.Name),
        };
        foreach (var step in steps.TakeWhile(_ => failure is null))
        {
            prose += recorder is null ? "" : step.Prose;
            if (recorder is not null && !step.Command.StartsWith("hide ", StringComparison.Ordinal))
            {
                recorder.Command(step.Command, Plain(prose));
                prose = "";
            }

            failure = Execute(interpreter, step);
        }

        (recorder ?? throw new TranscriptException(1, "a transcript begins with 'start ALGORITHM'")).End();
        var opening = steps[0].Prose.TrimStart().Split('\n', 2);
        var title = Plain(opening[0]) is { Length: > 0 } heading ? $"{algorithm}: {heading}" : algorithm;
        return new FilmPage(
            reel,
            new FilmHeading(title, Plain(opening.ElementAtOrDefault(1) ?? ""), failure ?? "", [.. interpreter.Hidden]),
            failure);
    }

    private static string? Execute(TranscriptInterpreter interpreter, TranscriptStep step)
    {
        try
        {
            interpreter.Execute(step.Command);
            return null;
        }
        catch (Exception fault) when (fault is ViolationException or WorldFailedException)
        {
            return fault.Message.ReplaceLineEndings(" ");
        }
        catch (Exception fault) when (fault is ArgumentException or FormatException)
        {
            throw new TranscriptException(step.Line, fault.Message);
        }
    }

    private static string Plain(string prose) =>
        string.Join(' ', prose.Split('\n').Select(static line => line.TrimStart('#').Trim())
            .Where(static line => line.Length > 0));

    private static string Resource(string name)
    {
        using var reader = new StreamReader(
            typeof(FilmPage).Assembly.GetManifestResourceStream($"Paxi.TestKit.Film.{name}")!);
        return reader.ReadToEnd();
    }
}
