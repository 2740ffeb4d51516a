using System.Globalization;
using Paxi.Actors.Clients;
using Paxi.Actors.Gateway;

namespace Paxi.TestKit.Simulation;

/// <summary>Selects the steps of a failed run that explain its violation, and formats them as text.</summary>
internal static class FailureTrace
{
    private const int MaxLines = 40;
    private const int MaxLeaders = 8;
    private const int MaxSubjectLength = 100;

    /// <summary>
    /// For a violation in a slot: who led, voted and decided there, or the messages about it if there are no votes.
    /// For any other violation: the last leaders. Empty if there is nothing to show.
    /// </summary>
    public static IReadOnlyList<string> Of(FilmReel reel)
    {
        var steps = reel.Steps.TakeWhile(static step => step.Kind != StepKind.Violation).ToList();
        var (heading, shown) = reel.ViolatedSlot is var (log, slot)
            ? ($"steps in {(slot.All(char.IsAsciiDigit) ? "slot" : "instance")} {slot}"
                + $"{(log.Length > 0 ? $" of {log}" : "")}:", InSlot(steps, log, slot))
            : ("last leaders:", [.. steps.Where(static step => step.Kind == StepKind.Lead).TakeLast(MaxLeaders)]);

        // A repeated vote or message is shown once. A repeated election may be the violation.
        var lines = shown
            .Select(step => (step.Ticks, step.Kind, Text: Describe(step, reel.Lanes)))
            .DistinctBy(static line => (line.Text, line.Kind == StepKind.Lead ? line.Ticks : 0))
            .Select(static line => string.Create(
                CultureInfo.InvariantCulture,
                $"{(double)line.Ticks / TimeSpan.TicksPerMillisecond,10:0.000} ms  {line.Text}"))
            .ToList();
        if (lines.Count > MaxLines)
        {
            var omitted = lines.Count - MaxLines;
            lines.RemoveRange(MaxLines / 2, omitted);
            lines.Insert(MaxLines / 2, FormattableString.Invariant($"... {omitted} more steps; the film has them"));
        }

        return lines.Count == 0 ? [] : [heading, .. lines];
    }

    /// <summary>
    /// Marks the messages that carry a batch of the violated slot as being about that slot, whatever their fields are
    /// called. No-ops are left out, because they are the same in every slot, and so are requests, which have no slot
    /// yet.
    /// </summary>
    public static void MarkCarriers(FilmReel reel)
    {
        if (reel.ViolatedSlot is not var (log, slot))
        {
            return;
        }

        var batches = reel.Steps
            .Where(step => step.Log == log && step.Slot == slot && step.Subject is { Batch.IsNoOp: false })
            .Select(static step => step.Subject!)
            .ToHashSet();
        foreach (var step in reel.Steps)
        {
            if (step is { Name: not (nameof(ClientRequests) or nameof(Forward)), Subject: { } message }
                && message.Carried.Exists(batches.Contains)
                && !message.Slots.Contains(slot))
            {
                message.Slots.Add(slot);
            }
        }
    }

    private static List<FilmStep> InSlot(List<FilmStep> steps, string log, string slot)
    {
        var own = steps.FindAll(step => step.Log == log && step.Slot == slot);

        // Executing a slot says nothing new about a replica that has decided the same batch.
        var decided = own.Where(static step => step.Kind == StepKind.Decide)
            .Select(static step => (step.Lane, step.Subject))
            .ToHashSet();
        own.RemoveAll(step => step.Kind == StepKind.Execute && decided.Contains((step.Lane, step.Subject)));
        if (!own.Exists(static step => step.Kind == StepKind.Vote))
        {
            own.AddRange(steps.Where(step => step.Kind == StepKind.Send && step.Subject!.Slots.Contains(slot)));
        }

        var first = own.Count == 0 ? long.MaxValue : own.Min(static step => step.Number);
        var leaders = steps.FindAll(step => step.Kind == StepKind.Lead && step.Log == log);
        var before = leaders.FindLastIndex(step => step.Number < first);
        return [.. own.Concat(leaders.Skip(before)).OrderBy(static step => step.Number)];
    }

    private static string Describe(FilmStep step, IReadOnlyList<string> lanes) => step switch
    {
        { Kind: StepKind.Send } =>
            $"{lanes[step.Lane]} -> {lanes[step.To]} {Subjects.Shorten(step.Subject!.Text, MaxSubjectLength)}",
        { Subject: { Batch: { IsNoOp: false } batch, Text.Length: > 0 } subject } =>
            $"{step.Text}: {batch} [{Subjects.Shorten(subject.Text, MaxSubjectLength / 2)}]",
        { Subject.Batch: { } batch } => $"{step.Text}: {batch}",
        _ => step.Text,
    };
}
