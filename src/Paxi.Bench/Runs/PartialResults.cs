using System.Globalization;
using Paxi.Bench.Measurement;
using Paxi.Bench.Processes;

namespace Paxi.Bench.Runs;

/// <summary>Saves the reason and the partial results when a load fails or is interrupted.</summary>
internal static class PartialResults
{
    /// <param name="meter">Returns the load's meter, or null before the load has begun.</param>
    /// <param name="leave">Saves the partial results, given a one-line reason why the run is invalid.</param>
    /// <exception cref="BenchException">The work failed. The message adds where the results are.</exception>
    /// <exception cref="InterruptedException">The work was cancelled.</exception>
    public static async Task GuardAsync(RunFolder folder, Func<Task> work, Func<LoadMeter?> meter, Action<string> leave)
    {
        try
        {
            await work();
        }
        catch (BenchException fault)
        {
            folder.WriteText(RunFolder.InvalidName, fault.Message + "\n");
            throw new BenchException($"{fault.Message}\n  {Save(folder, meter(), leave, fault.Message.Split('\n')[0])}", fault);
        }
        catch (OperationCanceledException end)
        {
            folder.WriteText(RunFolder.InvalidName, "interrupted\n");
            throw new InterruptedException($"interrupted; {Save(folder, meter(), leave, "interrupted")}", end);
        }
    }

    private static string Save(RunFolder folder, LoadMeter? meter, Action<string> leave, string reason)
    {
        if (meter is null or { From: long.MaxValue })
        {
            return $"this run measured nothing; the reason is recorded in {folder.Path}";
        }

        leave(reason);
        return string.Create(CultureInfo.InvariantCulture,
            $"the results of the first {meter.Length.TotalSeconds:0.0} s are in {folder.Path}");
    }
}
